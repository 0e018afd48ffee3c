using System.CommandLine;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Features;
using Etcd.Bench.Options;

namespace Etcd.Bench;

/// <summary>The command <c>features</c>: what one operation of each feature costs at a usual size, and at ten times that.</summary>
internal static class FeaturesCommand
{
    private const int Growth = 10;

    private static readonly Feature[] All =
    [
        .. QueueFeatures.All, .. LockFeatures.All, .. DataFeatures.All, .. StreamFeatures.All, .. WorkFeatures.All, .. ProgramFeatures.All,
        // Last, because Chromium keeps running until the cluster stops.
        .. PageFeatures.All,
    ];

    private static readonly Option<string[]> Names = Values.Names("--features", "features to time", [.. All.Select(static feature => feature.Name)]);
    private static readonly Option<int> Scale = Values.Whole("--scale", "multiplies both sizes", 1);
    private static readonly Option<double> Seconds = Values.Number("--seconds", "longest time for each measurement", 1, 0.1);
    private static readonly Option<int[]> RoundTrips = Values.RoundTrips(0, 2);

    public static Command Create()
    {
        var command = new Command("features", "Times each feature at two sizes, on three members.")
        {
            Names, Scale, Seconds, RoundTrips,
            OurProgram.Ctl.Option, OurProgram.Utl.Option, OurProgram.Browser.Option, OurProgram.AppHost.Option,
        };
        command.AddSides();
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(ParseResult typed, CancellationToken stop)
    {
        List<Side> sides = Side.Choose(
            !typed.GetValue(ServerOptions.OursOnly), !typed.GetValue(ServerOptions.EtcdOnly), typed.GetValue(ServerOptions.Server)?.FullName, stop);
        Feature[] features = [.. All.Where(feature => typed.GetValue(Names)!.Contains(feature.Name))];
        if (features.Any(PageFeatures.All.Contains) && !typed.GetValue(ServerOptions.EtcdOnly))
            BrowserTab.FindChromium();

        string folder = WorkFolder.Create(ServerOptions.WorkFolderOf(typed));
        var duration = TimeSpan.FromSeconds(typed.GetValue(Seconds));
        List<string> columns = [];
        Dictionary<Feature, List<string>> cells = features.ToDictionary(static feature => feature, static _ => new List<string>());
        foreach ((int roundTrip, Side side) in typed.GetValue(RoundTrips)!.SelectMany(roundTrip => sides.Select(side => (roundTrip, side))))
        {
            columns.Add($"{side.Name}, {roundTrip} ms apart");
            using var server = RunningServer.StartHealthy(side, 3, folder, side.Name, stop, TimeSpan.FromMilliseconds(roundTrip));
            await using var stage = new FeatureStage(server, folder, typed);
            foreach (Feature feature in features)
            {
                bool isSkipped = (feature.IsOursOnly && !stage.IsOurs) || (feature.IsLocal && roundTrip != typed.GetValue(RoundTrips)![0]);
                cells[feature].Add(isSkipped ? "–" : await MeasureAsync(feature, stage, SizeOf(feature), duration, stop));
                Console.Error.WriteLine($"{columns[^1]}: {feature.Name} {cells[feature][^1]}");
            }
        }

        Console.WriteLine("Elapsed milliseconds per operation, at the smaller / the larger size.\n");
        Console.WriteLine($"| Feature | Size | {string.Join(" | ", columns)} |\n|---|---|{string.Concat(columns.Select(static _ => "---:|"))}");
        foreach (Feature feature in features)
        {
            string sizes = FormattableString.Invariant($"{SizeOf(feature):N0} / {Growth * SizeOf(feature):N0} {feature.Unit}");
            Console.WriteLine($"| {feature.Name} | {sizes} | {string.Join(" | ", cells[feature])} |");
        }

        Directory.Delete(folder, recursive: true);
        return 0;

        int SizeOf(Feature feature) => feature.IsAtLimit ? feature.Size : feature.Size * typed.GetValue(Scale);
    }

    private static async Task<string> MeasureAsync(Feature feature, FeatureStage stage, int size, TimeSpan duration, CancellationToken stop)
    {
        try
        {
            // The first pass compiles the code.
            await feature.MeasureAsync(stage, size, duration, stop);
            double usual = await feature.MeasureAsync(stage, size, duration, stop);
            double large = await feature.MeasureAsync(stage, Growth * size, duration, stop);
            return $"{Format(usual)} / {Format(large)}";
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw stage.Server.Explain($"{feature.Name} did not finish");
        }

        static string Format(double time) =>
            time.ToString(time switch { < 0.01 => "F4", < 0.1 => "F3", < 100 => "F2", _ => "N0" }, CultureInfo.InvariantCulture);
    }
}
