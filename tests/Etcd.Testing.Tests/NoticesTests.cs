using System.IO.Compression;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Testing.Tests;

/// <summary>
/// Goal: no library is shipped without its license. Method: a tool that imports tools/notices is packed with a library that the test wrote.
/// <see cref="PackageTests"/> checks the notices of our own packages.
/// </summary>
[Trait("Category", "Slow")]
public sealed class NoticesTests : IDisposable
{
    private const string Reference = """<PackageReference Include="Stranger" Version="1.2.3" />""";

    private static readonly string Library = typeof(Google.Protobuf.ByteString).Assembly.Location;

    private readonly Consumer _consumer = new();

    private string Packed => Path.Combine(_consumer.Folder, "packed", "Program.1.0.0.nupkg");

    public void Dispose() => _consumer.Dispose();

    [Fact]
    public async Task A_library_has_its_copyright_license_and_notice_in_the_package()
    {
        CommandResult result = await PackAsync("""<license type="expression">Apache-2.0</license>""", Reference);

        Assert.True(result.ExitCode == 0, result.ToString());
        using ZipArchive package = ZipFile.OpenRead(Packed);
        using var reader = new StreamReader(package.Entries.Single(entry => entry.Name == ThirdPartyNotices.FileName).Open());
        string notice = new ThirdPartyNotices(reader.ReadToEnd()).Of("Stranger 1.2.3");
        Assert.Contains("Copyright (c) Jane Roe", notice, StringComparison.Ordinal);
        Assert.Contains("END OF TERMS AND CONDITIONS", notice, StringComparison.Ordinal);
        Assert.Contains("Includes work by John Doe.", notice, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("""<license type="expression">GPL-3.0-only</license>""")]
    [InlineData("""<license type="file">NOTICE</license>""")]
    [InlineData("<licenseUrl>https://example.com/license</licenseUrl>")]
    public async Task A_package_with_an_unknown_license_fails_the_pack(string license) =>
        RequireRefused(await PackAsync(license, Reference), "The license of Stranger 1.2.3 is unknown");

    [Fact]
    public async Task A_library_from_no_package_fails_the_pack() =>
        RequireRefused(await PackAsync("", $"""<Reference Include="{Library}" />"""), "is unknown, because it is not from a NuGet package");

    private void RequireRefused(CommandResult result, string error)
    {
        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains(error, result.Stdout, StringComparison.Ordinal);
        Assert.False(File.Exists(Packed));
    }

    private Task<CommandResult> PackAsync(string license, string reference)
    {
        string feed = Directory.CreateDirectory(Path.Combine(_consumer.Folder, "feed")).FullName;
        using (ZipArchive package = ZipFile.Open(Path.Combine(feed, "Stranger.1.2.3.nupkg"), ZipArchiveMode.Create))
        {
            package.CreateEntryFromFile(Library, "lib/net11.0/" + Path.GetFileName(Library));
            Add(package, "NOTICE", "Includes work by John Doe.");
            Add(package, "Stranger.nuspec", $"""
                <package><metadata>
                  <id>Stranger</id><version>1.2.3</version><authors>Jane Roe</authors><description>A library.</description>{license}
                </metadata></package>
                """);
        }

        string program = _consumer.WriteProgram("<PackAsTool>true</PackAsTool><RestorePackagesPath>../cache</RestorePackagesPath>", reference);
        File.WriteAllText(Path.Combine(program, "Program.cs"), "return 0;");
        File.WriteAllText(
            Path.Combine(program, "Directory.Build.targets"),
            $"""<Project><Import Project="{Path.Combine(Repository.Root, "tools", "notices", "Notices.targets")}" /></Project>""");
        return CapturedProcess.RunAsync(
            "dotnet", ["pack", "--source", feed, "-v", "q", "-o", Path.GetDirectoryName(Packed)!, "--disable-build-servers"],
            folder: program, cancellation: TestContext.Current.CancellationToken);
    }

    private static void Add(ZipArchive package, string name, string text)
    {
        using var writer = new StreamWriter(package.CreateEntry(name).Open());
        writer.Write(text);
    }
}
