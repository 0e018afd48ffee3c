using Aspire.Hosting.Connections;
using YamlDotNet.Serialization;
using YamlDotNet.Serialization.NamingConventions;

namespace Aspire.Hosting.Publish.Chart;

/// <summary>
/// The files and warnings of a cluster that is published to the chart. They are complete before the first is written, so a refusal changes
/// nothing. They are meant to be committed: no secret, path, time or random value may enter them.
/// </summary>
internal sealed class ChartOutput(EtcdClusterResource cluster, ChartRelease release, string directory)
{
    private const string Marker = "# Published from the AppHost. Publishing again replaces this file.";

    private static readonly ISerializer s_yaml = new SerializerBuilder()
        .WithNamingConvention(CamelCaseNamingConvention.Instance)
        .ConfigureDefaultValuesHandling(DefaultValuesHandling.OmitNull)
        .WithQuotingNecessaryStrings(quoteYaml1_1Strings: true)
        .WithIndentedSequences()
        .WithNewLine("\n")
        .DisableAliases()
        .Build();

    private readonly Dictionary<string, string> _files = new(StringComparer.OrdinalIgnoreCase);

    public EtcdClusterResource Cluster => cluster;

    public ChartRelease Release => release;

    public List<string> Warnings { get; } = [];

    /// <summary>The Kubernetes objects that the operator must create first. Each ends a sentence that begins with "create".</summary>
    public List<string> Prerequisites { get; } = [];

    /// <summary>
    /// Prepares the chart's files, and removes the resources that the chart replaces. Call it before publishers read the model.
    /// </summary>
    /// <exception cref="DistributedApplicationException">The chart cannot express the cluster.</exception>
    public static async Task<ChartOutput> PrepareAsync(
        IDistributedApplicationBuilder builder, EtcdClusterResource cluster, ChartRelease release, string directory)
    {
        var output = new ChartOutput(cluster, release, directory);
        output.ForgetLocalServices(builder);
        if (FindConflict(builder, cluster) is { } conflict)
            throw output.Refusal(conflict);

        object values = await new ChartValues(output).CreateAsync(builder.ExecutionContext);
        await ServicePatches.AddAsync(output, builder);
        SeedScripts.Add(output);
        string[] comments =
        [
            $"helm upgrade --install {release.Name} CHART --namespace {release.Namespace} -f values.yaml",
            .. output.Prerequisites.Select(static prerequisite => $"Before that, create {prerequisite}"),
        ];
        output.Add("values.yaml", string.Concat(comments.Select(static line => $"# {line}\n")) + ToYaml(values));
        output.Warnings.AddRange(output.Prerequisites.Select(static prerequisite => $"Before you install the chart, create {prerequisite}"));
        if (cluster.Users.Any(static user => user.PreviousPassword is not null))
            output.Warnings.Add("WithPreviousPassword has no effect on the chart: services sign in with their service accounts.");

        IResource?[] replaced =
        [
            .. cluster.Members, cluster.PublishedBrowser?.Container, cluster.PublishedTls?.IssuingCa, cluster.PublishedTls?.CaData,
            cluster.PasswordParameter, cluster.PublishedBrowser?.SignOn?.ClientSecret?.Resource, .. cluster.Sealed.Select(static s => s.KeyParameter),
        ];
        foreach (IResource resource in replaced.OfType<IResource>())
            builder.Resources.Remove(resource);

        return output;
    }

    public static string ToYaml(object value) => s_yaml.Serialize(value);

    /// <summary>Kubernetes expands $(NAME) in arguments and variables.</summary>
    public static string Literal(string text) => text.Replace("$", "$$", StringComparison.Ordinal);

    public DistributedApplicationException Refusal(string reason) => new($"{cluster.Name}: {reason}");

    public void Add(string path, string text)
    {
        if (!_files.TryAdd(path, $"{Marker}\n{text}"))
            throw Refusal($"Two of its files would be named {path}, at least on Windows. Rename a service or a prefix of settings.");
        if (Path.Combine(directory, path) is var file && File.Exists(file) && !IsOurs(file))
            throw Refusal($"{file} was not written by publishing. Move it, or choose another output path.");
    }

    /// <summary>Replaces the files of an earlier publishing, and leaves all others alone.</summary>
    /// <returns>The path of the values.</returns>
    public string Write()
    {
        try
        {
            // A copy that someone has made beside our files also has the marker.
            IEnumerable<string> stale = ((string[])["seed.sh", "seed.ps1", "issuer-ca.yaml"]).SelectMany(name => Find("", name))
                .Concat(Find("services", "*", SearchOption.AllDirectories)).Concat(Find("settings", "*"));
            stale.Where(IsOurs).ToList().ForEach(File.Delete);
            foreach ((string name, string text) in _files)
            {
                string file = Path.Combine(directory, name);
                Directory.CreateDirectory(Path.GetDirectoryName(file)!);
                File.WriteAllText(file, text);
            }

            return Path.Combine(directory, "values.yaml");
        }
        catch
        {
            // Without its CLI, Aspire only logs a failed step, and a pipeline would go on to install the old files.
            Environment.ExitCode = 1;
            throw;
        }

        string[] Find(string folder, string pattern, SearchOption depth = SearchOption.TopDirectoryOnly) =>
            Path.Combine(directory, folder) is var path && Directory.Exists(path) ? Directory.GetFiles(path, pattern, depth) : [];
    }

    private static bool IsOurs(string file) => File.ReadLines(file).FirstOrDefault() == Marker;

    // A tool that only runs locally must get no user in production.
    private void ForgetLocalServices(IDistributedApplicationBuilder builder)
    {
        if (cluster.Users.Find(static user => user.Connections.DistinctBy(static c => c.Service.IsExcludedFromPublish()).Count() > 1) is { } shared)
        {
            throw Refusal(
                $"The user '{shared.UserName}' also has the grants of a service that is not published. Give that service a user of its own.");
        }

        string[] local = [.. builder.Resources.Where(static resource => resource.IsExcludedFromPublish()).Select(static resource => resource.Name)];
        IEnumerable<IResource> localKeys =
            cluster.Sealed.Where(settings => local.Contains(settings.Service)).Select(static s => s.KeyParameter).OfType<IResource>();
        foreach (IResource key in localKeys)
            builder.Resources.Remove(key);

        cluster.Sealed.RemoveAll(settings => local.Contains(settings.Service));
        cluster.Services.RemoveAll(static service => service.Resource.IsExcludedFromPublish());
        cluster.Users.RemoveAll(static user => user.Connections.Exists(static c => c.Service.IsExcludedFromPublish()));
    }

    private static string? FindConflict(IDistributedApplicationBuilder builder, EtcdClusterResource cluster) => cluster switch
    {
        { PublishedServer: not null } => "Call either PublishAsEtcdChart or PublishAsEtcdServer.",
        _ when cluster.Members.Count % 2 == 0 => "The chart runs 1, 3, 5 or 7 members. Change WithMembers.",
        _ when cluster.HasAnnotationOfType<ConnectionStringRedirectAnnotation>() =>
            "A redirected connection string would give all services the same credentials. Remove it: the chart gives each its own.",
        _ when builder.Resources.FirstOrDefault(r => !r.IsExcludedFromPublish() && (r.RefersTo(cluster) || cluster.Members.Any(r.RefersTo)))
            is { } service =>
            $"The chart gives no service root's password or a member's address. Connect '{service.Name}' with WithEtcdService or WithEtcdUser.",
        _ when cluster.Users.Select(static user => user.UserName).Concat(cluster.PublishedSignOn?.Users ?? [])
            .FirstOrDefault(static name => !ChartRelease.DnsLabel.IsMatch(name)) is { } name =>
            $"The chart's user names have at most 63 characters and no hyphen at either end, unlike '{name}'.",
        _ => null,
    };
}
