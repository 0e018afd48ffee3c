using System.Diagnostics;

namespace Etcd.Bench.Compare;

/// <summary>One of the servers to compare.</summary>
internal sealed record Side(string Name, string Executable)
{
    public const string Ours = "ours";

    /// <summary>The version that a report names: with the commit if it is our server, which itself only tells the version of the API.</summary>
    public string Version
    {
        get
        {
            if (field is not null)
                return field;
            string library = Executable + ".dll";
            if (File.Exists(library))
                return FileVersionInfo.GetVersionInfo(library).ProductVersion ?? "";
            using Process process = Process.Start(new ProcessStartInfo(Executable, ["--version"]) { RedirectStandardOutput = true })!;
            string text = process.StandardOutput.ReadToEnd();
            process.WaitForExit();
            return text.Split('\n')[0].Split(' ')[^1];
        }

        private init;
    }

    public Dictionary<Cell, List<Measurement>> Passes { get; } = [];

    public void Add(Cell cell, Measurement measurement)
    {
        if (!Passes.TryGetValue(cell, out List<Measurement>? list))
            Passes.Add(cell, list = []);
        list.Add(measurement);
    }

    /// <summary>Returns the requested sides. Builds our server if no executable is given.</summary>
    public static List<Side> Choose(bool etcd, bool ours, string? serverPath, CancellationToken cancellationToken)
    {
        var sides = new List<Side>();
        if (etcd)
            sides.Add(new Side("etcd", EtcdReference.Executable()));
        if (ours)
            sides.Add(new Side(Ours, serverPath ?? OurServer.Build(cancellationToken)));
        return sides;
    }

    /// <summary>The same, and also the native executable if our server is built here.</summary>
    public static List<Side> ChooseWithNative(bool etcd, bool ours, string? serverPath, CancellationToken cancellationToken)
    {
        List<Side> sides = Choose(etcd, ours, serverPath, cancellationToken);
        if (ours && serverPath is null)
            sides.Add(new Side("native", OurServer.BuildNative(cancellationToken)) { Version = sides[^1].Version });
        return sides;
    }

    public Measurement? Median(Cell cell) =>
        Passes.TryGetValue(cell, out List<Measurement>? list) ? Measurement.Median(list) : null;
}
