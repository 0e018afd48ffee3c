using System.IO.Compression;
using System.Reflection;
using System.Text.Json;
using System.Xml.Linq;
using Etcd.TestKit;

namespace Etcd.Testing.Tests;

/// <summary>
/// Goal: what is packed can be used by somebody who has nothing else. Method: the documented command packs into a folder; the packages are opened,
/// and a program that has only them and the feed is restored, built and run. That takes minutes:
/// <c>dotnet test tests/Etcd.Testing.Tests -p:RunSettingsFilePath= --filter PackageTests</c>.
/// </summary>
public sealed class PackageTests
{
    private static readonly string[] Shipped =
    [
        "Etcd.Aspire.Hosting", "Etcd.Browser", "Etcd.Client", "Etcd.Client.Configuration", "Etcd.Client.Hosting", "Etcd.Configuration.Hosting",
        "Etcd.Ctl", "Etcd.DataProtection", "Etcd.DistributedLock", "Etcd.Protocol", "Etcd.Server", "Etcd.Testing", "Etcd.Utl",
    ];

    // Programs for "dotnet tool install", with the names of their files. They bring all that they are built on.
    private static readonly Dictionary<string, string> Tools = new() { ["Etcd.Browser"] = "Etcd.Browser", ["Etcd.Ctl"] = "etcdctl", ["Etcd.Utl"] = "etcdutl" };

    private static string Version { get; } =
        XDocument.Load(Path.Combine(Repository.Root, "Directory.Build.props")).Descendants("Version").Single().Value;

    /// <summary>The quick part: the filter has every project that is packed, and what it is built on.</summary>
    [Fact]
    public void Every_package_has_a_description_and_a_place_in_the_solution_filter()
    {
        using var filter = JsonDocument.Parse(File.ReadAllText(Path.Combine(Repository.Root, "Etcd.Packages.slnf")));
        string[] packed = [.. filter.RootElement.GetProperty("solution").GetProperty("projects").EnumerateArray()
            .Select(project => project.GetString()!.Replace('\\', '/'))];

        Assert.Equal(Shipped, packed.Select(project =>
            Property(XDocument.Load(Path.Combine(Repository.Root, project)), "PackageId") ?? Path.GetFileNameWithoutExtension(project)).Order(StringComparer.Ordinal));
        Assert.Equal(packed.Order(StringComparer.Ordinal), FindPackable().Order(StringComparer.Ordinal));
        Assert.All(packed, project =>
        {
            string file = Path.Combine(Repository.Root, project);
            var content = XDocument.Load(file);
            Assert.True(Property(content, "Description") is { Length: > 20 }, project);
            Assert.True(Property(content, "PackageTags") is { Length: > 3 }, project);
            Assert.All(Tools.ContainsKey(Path.GetFileNameWithoutExtension(project)) ? [] : References(content), reference => Assert.Contains(
                Path.GetRelativePath(Repository.Root, Path.GetFullPath(reference, Path.GetDirectoryName(file)!)).Replace('\\', '/'), packed));
        });
    }

    [Fact]
    public void The_api_reference_has_every_package_with_a_public_api()
    {
        using var settings = JsonDocument.Parse(File.ReadAllText(Path.Combine(Repository.Root, "docfx.json")));

        Assert.Equal(
            FindPackable().Select(project => project[..project.LastIndexOf('/')])
                .Where(folder => File.Exists(Path.Combine(Repository.Root, folder, "PublicAPI.Shipped.txt")))
                .Select(folder => folder + "/*.csproj").Order(StringComparer.Ordinal),
            settings.RootElement.GetProperty("metadata")[0].GetProperty("src")[0].GetProperty("files").EnumerateArray()
                .Select(files => files.GetString()).Order(StringComparer.Ordinal));
    }

    /// <summary>Such a type would clash with the user's own, as <c>Program</c> does in <c>WebApplicationFactory&lt;Program&gt;</c>.</summary>
    [Fact]
    public void No_library_exports_a_type_in_the_global_namespace()
    {
        string[] libraries = [.. Shipped.Where(id => File.Exists(Path.Combine(AppContext.BaseDirectory, id + ".dll")))];

        Assert.Contains("Etcd.Server", libraries);
        Assert.All(libraries, name => Assert.DoesNotContain(Assembly.Load(name).GetExportedTypes(), type => type.Namespace is null));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_program_that_has_only_the_packages_is_restored_built_and_run()
    {
        using var consumer = new Consumer();
        string packages = Path.Combine(consumer.Folder, "packages");
        string output = await Consumer.RunAsync(
            Repository.Root, "pack", "Etcd.Packages.slnf", "-c", "Release", "-v", "q", "-p:NuGetAudit=false", "-o", packages,
            "--artifacts-path", Path.Combine(consumer.Folder, "artifacts"));
        Assert.DoesNotContain("warning", output, StringComparison.OrdinalIgnoreCase);
        RequireWhole(packages);
        Assert.All(Shipped, id => RequireNotices(packages, id));

        // A cache of its own: the user's may have packages of this version from an earlier pack.
        string cache = $"<RestorePackagesPath>{Path.Combine(consumer.Folder, "cache")}</RestorePackagesPath>";
        string program = consumer.WriteProgram(cache, Pin(Version, "Etcd.Client", "Etcd.Client.Configuration", "Etcd.Testing"));
        string settings = Path.Combine(program, "nuget.config");
        await File.WriteAllTextAsync(settings, "<configuration />", TestContext.Current.CancellationToken);
        await Consumer.RunAsync(program, "nuget", "add", "source", packages, "--name", "etcd", "--configfile", settings);

        await Consumer.RequireItRunsAsync(program);
        await RequireLibrariesWorkAsync(consumer, cache);
    }

    // The server runs in this process, so that its dependencies cannot make up for one that a library lacks.
    private static async Task RequireLibrariesWorkAsync(Consumer consumer, string cache)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: token);
        string libraries = Pin(Version, "Etcd.Client.Hosting", "Etcd.Client.Configuration", "Etcd.Configuration.Hosting", "Etcd.DistributedLock");

        await RunAsync("Libraries.cs.txt", libraries, "blue red True Healthy");
        await RunAsync("Protection.cs.txt", Pin(Version, "Etcd.DataProtection") + Pin("11.0.0", "Microsoft.Extensions.DependencyInjection"), "secret");

        async Task RunAsync(string source, string references, string expected)
        {
            string program = consumer.WriteProgram(cache, references, source);
            Assert.Equal(expected, await Consumer.RunAsync(program, "run", "-v", "q", "--", etcd.ConnectionString));
        }
    }

    private static string Pin(string version, params string[] ids) =>
        string.Concat(ids.Select(id => $"""<PackageReference Include="{id}" Version="{version}" />"""));

    private static void RequireWhole(string packages)
    {
        string[] ids = [.. Directory.EnumerateFiles(packages, "*.nupkg").Select(file => IdOf(file, ".nupkg")).Order(StringComparer.Ordinal)];
        Assert.Equal(Shipped, ids);
        Assert.Equal(ids, Directory.EnumerateFiles(packages, "*.snupkg").Select(file => IdOf(file, ".snupkg")).Order(StringComparer.Ordinal));
        Assert.All(ids, id =>
        {
            using ZipArchive package = ZipFile.OpenRead(Path.Combine(packages, $"{id}.{Version}.nupkg"));
            HashSet<string> entries = [.. package.Entries.Select(entry => entry.FullName)];
            string assembly = Tools.TryGetValue(id, out string? command) ? $"tools/net11.0/any/{command}" : $"lib/net11.0/{(id == "Etcd.Client.Configuration" ? "Etcd.Configuration" : id)}";
            Assert.Superset(new HashSet<string> { "README.md", "LICENSE", "NOTICE", "icon.png", assembly + ".dll" }, entries);
            Assert.True(command is not null || entries.Contains(assembly + ".xml"), id);
            using ZipArchive symbols = ZipFile.OpenRead(Path.Combine(packages, $"{id}.{Version}.snupkg"));
            Assert.Contains(symbols.Entries, entry => entry.FullName == assembly + ".pdb");

            XDocument nuspec = ReadNuspec(package);
            Assert.Equal(
                ("MIT", "README.md", "icon.png", Version),
                (Element(nuspec, "license"), Element(nuspec, "readme"), Element(nuspec, "icon"), Element(nuspec, "version")));
            Assert.All(nuspec.Descendants().Where(element => element.Name.LocalName == "dependency"), dependency =>
            {
                string name = dependency.Attribute("id")!.Value;
                string version = dependency.Attribute("version")!.Value;
                Assert.True(System.Version.TryParse(version, out _), $"{id} depends on {name} {version}");
                if (name.StartsWith("Etcd.", StringComparison.Ordinal))
                {
                    Assert.Equal(Version, version);
                    Assert.Contains(name, ids);
                }
            });
        });
    }

    // A program's deps.json is the SDK's own list of the libraries beside it.
    private static void RequireNotices(string packages, string id)
    {
        using ZipArchive package = ZipFile.OpenRead(Path.Combine(packages, $"{id}.{Version}.nupkg"));
        string[] programs = id == "Etcd.Aspire.Hosting" ? ["tools/server/Etcd.Server", "tools/browser/Etcd.Browser"]
            : Tools.TryGetValue(id, out string? command) ? [$"tools/net11.0/any/{command}"]
            : [];
        Assert.All(package.Entries.Where(entry => entry.Name.EndsWith(".dll", StringComparison.Ordinal)), library => Assert.True(
            library.Name.StartsWith("Etcd.", StringComparison.Ordinal)
            || programs.Any(program => library.FullName.StartsWith(DirectoryOf(program), StringComparison.Ordinal)),
            $"{library.FullName} belongs to no program"));
        // Launchers are code of .NET, which the notices of a portable program do not list.
        Assert.DoesNotContain(package.Entries, entry => entry.Name.Replace(".exe", "", StringComparison.Ordinal) is "Etcd.Server" or "etcdutl");
        foreach (string program in programs)
        {
            var notices = new ThirdPartyNotices(ReadText(package, DirectoryOf(program) + ThirdPartyNotices.FileName));
            using var dependencies = JsonDocument.Parse(ReadText(package, program + ".deps.json"));
            Assert.All(
                dependencies.RootElement.GetProperty("targets").EnumerateObject().Single().Value.EnumerateObject()
                    .Where(library => library.Value.TryGetProperty("runtime", out _) && !library.Name.StartsWith("etcd", StringComparison.OrdinalIgnoreCase)),
                library => notices.Of(library.Name.Replace('/', ' ')));
            Assert.Contains("Copyright 2015, Google Inc.", notices.Of("Google.Protobuf"), StringComparison.Ordinal);
            Assert.Contains("Redistributions in binary form", notices.Of("Google.Protobuf"), StringComparison.Ordinal);
            // It has only scripts, so deps.json does not show it.
            if (program.EndsWith("Etcd.Browser", StringComparison.Ordinal))
                Assert.Contains("Permission is hereby granted", notices.Of("Microsoft.AspNetCore.App.Internal.Assets"), StringComparison.Ordinal);
        }

        static string DirectoryOf(string file) => file[..(file.LastIndexOf('/') + 1)];
    }

    private static string ReadText(ZipArchive package, string name)
    {
        using var reader = new StreamReader(Assert.Single(package.Entries, entry => entry.FullName == name).Open());
        return reader.ReadToEnd();
    }

    private static string IdOf(string file, string extension)
    {
        string name = Path.GetFileName(file);
        string end = $".{Version}{extension}";
        Assert.EndsWith(end, name, StringComparison.Ordinal);
        return name[..^end.Length];
    }

    private static XDocument ReadNuspec(ZipArchive package)
    {
        using Stream content = package.Entries.Single(entry => entry.FullName.EndsWith(".nuspec", StringComparison.Ordinal)).Open();
        return XDocument.Load(content);
    }

    private static string Element(XDocument nuspec, string name) => nuspec.Descendants().First(element => element.Name.LocalName == name).Value;

    private static string? Property(XDocument project, string name) => project.Descendants(name).SingleOrDefault()?.Value;

    private static IEnumerable<string> References(XDocument project) =>
        project.Descendants("ProjectReference").Select(reference => reference.Attribute("Include")!.Value);

    private static IEnumerable<string> FindPackable() =>
        from folder in Directory.EnumerateDirectories(Repository.Root)
            .Concat(Directory.EnumerateDirectories(Path.Combine(Repository.Root, "packages")))
        from file in Directory.EnumerateFiles(folder, "*.csproj")
        where Property(XDocument.Load(file), "IsPackable") == "true"
        select Path.GetRelativePath(Repository.Root, file).Replace('\\', '/');
}
