using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Etcd.Server.Tests.Architecture;
using Etcd.TestKit;

namespace Etcd.Configuration.Tests.Architecture;

/// <summary>
/// Goal: dependencies between the package's folders point one way, so the core knows no feature, and management shares only formats with the rest.
/// Method: every type that the compiled assembly mentions. Public types share a namespace, so a type's folder comes from its source file.
/// </summary>
public sealed partial class LayerTests
{
    private const string Root = "";

    private static readonly string[] Shared = ["Model", "Diagnostics", "Parsing", "Formats", "Mapping"];
    private static readonly string[] Core = [.. Shared, "Reading", "Reloading"];

    /// <summary>Each folder may use only those of earlier lines, which rules out cycles.</summary>
    private static readonly (string Folder, string[] Uses)[] Layers =
    [
        ("Model", []),
        ("Diagnostics", ["Model"]),
        ("Parsing", ["Model"]),
        ("Formats", ["Model", "Parsing"]),
        ("Mapping", ["Model", "Diagnostics", "Parsing", "Formats"]),
        ("Management", Shared),
        ("Reading", Shared),
        ("Reloading", [.. Shared, "Reading"]),
        ("Sealing", Core),
        ("Tracking", Shared),
        ("Validation", [.. Core, "Tracking"]),
        ("LastKnownGood", [.. Core, "Sealing"]),
        ("Reporting", [.. Core, "Tracking"]),
        ("Rollouts", [.. Core, "Validation", "Reporting"]),
        ("Composition", [.. Core, "Sealing", "Tracking", "Validation", "LastKnownGood", "Reporting", "Rollouts"]),
        (Root, [.. Core, "Tracking", "Validation", "Rollouts", "Composition"]),
    ];

    /// <summary>Features take their options from the source, and two public members mask or label secrets.</summary>
    private static readonly (string Folder, string Type)[] Exceptions =
    [
        .. new[] { "Sealing", "LastKnownGood", "Reporting", "Rollouts", "Composition" }.Select(static folder => (folder, nameof(EtcdConfigurationSource))),
        ("Model", nameof(EtcdSecrets)),
        (Root, "SecretLabels"),
    ];

    private static readonly Assembly Package = typeof(EtcdConfigurationSource).Assembly;
    private static readonly Dictionary<string, string> Folders = ReadFolders();

    [GeneratedRegex(@"^(?:public|internal) (?:[a-z]+ )+(?:\w+<\w+> )?([A-Z]\w+)", RegexOptions.Multiline)]
    private static partial Regex Declaration { get; }

    [Fact]
    public void Every_folder_is_a_layer_above_those_that_it_uses()
    {
        Assert.Equal(Layers.Select(static layer => layer.Folder).Order(), Folders.Values.Distinct().Order());
        Assert.All(Layers, static (layer, i) => Assert.Empty(layer.Uses.Except(Layers[..i].Select(static lower => lower.Folder))));
    }

    [Fact]
    public void A_folder_uses_only_its_layers() => Assert.Empty(
        from reference in References()
        where !Layers.Single(layer => layer.Folder == Folders[reference.From]).Uses.Contains(Folders[reference.To])
        where !Exceptions.Contains((Folders[reference.From], reference.To))
        select $"{Folders[reference.From]}/{reference.From} mentions {Folders[reference.To]}/{reference.To}");

    [Fact]
    public void Every_exception_is_needed() =>
        Assert.Empty(Exceptions.Except(References().Select(static reference => (Folders[reference.From], reference.To))));

    /// <summary>The formats of features are below the core, because management shares them.</summary>
    [Fact]
    public void The_core_knows_no_format_of_a_feature() => Assert.Equal(
        ["BookkeepingKeys"], References().Where(static r => Folders[r.From] is "Reloading" or "Reading" && Folders[r.To] == "Formats").Select(static r => r.To).Distinct());

    private static IEnumerable<(string From, string To)> References() => (
        from type in Package.GetTypes()
        from other in TypeReferences.Of(type)
        where other.Assembly == Package
        select (From: NameOf(type), To: NameOf(other)))
        .Distinct().Where(static r => Folders.ContainsKey(r.From) && Folders.ContainsKey(r.To) && Folders[r.From] != Folders[r.To]);

    private static string NameOf(Type type) => type.DeclaringType is { } outer ? NameOf(outer) : type.Name.Split('`')[0];

    private static Dictionary<string, string> ReadFolders()
    {
        string project = Path.Combine(Repository.Root, "Etcd.Configuration");
        IEnumerable<(string File, string Location)> own = Directory.EnumerateFiles(project, "*.cs", SearchOption.AllDirectories)
            .Select(file => (file, Path.GetRelativePath(project, file)));
        IEnumerable<(string File, string Location)> linked = XDocument.Load(Path.Combine(project, "Etcd.Configuration.csproj"))
            .Descendants("Compile")
            .Select(item => (Path.Combine(project, item.Attribute("Include")!.Value), item.Attribute("Link")!.Value));
        var folders = (
            from source in own.Concat(linked)
            let folder = source.Location.Split('/', '\\') is [var first, _, ..] ? first : Root
            where folder is not ("bin" or "obj")
            from match in Declaration.Matches(File.ReadAllText(source.File))
            select (match.Groups[1].Value, folder)).Distinct().ToDictionary();

        // A type that the scan misses would escape every rule.
        Assert.Empty(Package.GetTypes().Where(static type => type.Namespace?.StartsWith("Etcd.Configuration", StringComparison.Ordinal) == true)
            .Select(NameOf).Where(static name => !name.StartsWith('<')).Except(folders.Keys));
        return folders;
    }
}
