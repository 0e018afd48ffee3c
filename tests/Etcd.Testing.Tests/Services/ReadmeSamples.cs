using System.Reflection;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Etcd.TestKit;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Emit;

namespace Etcd.Testing.Tests.Services;

/// <summary>A C# block of a package's README.</summary>
/// <param name="Readme">The path, relative to the repository's root.</param>
/// <param name="Line">The block's first line.</param>
/// <param name="Code">Its text.</param>
internal sealed record ReadmeSample(string Readme, int Line, string Code)
{
    public string Id => $"{Readme}:{Line}";
}

/// <summary>Finds the samples of all packages, and compiles them into subclasses of <see cref="SampleSurroundings"/>.</summary>
internal static partial class ReadmeSamples
{
    private const string Usings = """
        global using Microsoft.Extensions.Logging;
        global using Microsoft.FeatureManagement;
        global using Yarp.ReverseProxy.Configuration;
        """;

    // The only edits: addresses, files and output become the test's, endless loops end, and a channel connects.
    private static readonly (string Pattern, string Replacement)[] Edits =
    [
        (@"Endpoints\.Add\(""http://\w+:2379""\)", "ApplyConnectionString(ConnectionString)"),
        (@"""https://\w+:2379""", "\"https://127.0.0.1:1\""),
        (@"""[^""\n]*:2379[^""\n]*""", "ConnectionString"),
        (@"""[\d.]+:8080""", "Running.GetRequiredService<IConfiguration>()[\"Address\"]"),
        (@"""/var/[^""]*""", "TemporaryFile"),
        (@"""\w+\.(pem|key)""", "CertificateFile"),
        (@"Console(\.Error)?\.WriteLine", "TextWriter.Null.WriteLine"),
        (@"(await foreach .*stopping\))\)", "$1.Take(2))"),
        (@"(?s)using var channel = .*", "$0 await channel.ConnectAsync(stopping).WaitAsync(Etcd.TestKit.Waiting.Patience);"),
    ];

    public static IReadOnlyList<ReadmeSample> All { get; } =
    [
        .. from project in JsonNode.Parse(Read("Etcd.Packages.slnf"))!["solution"]!["projects"]!.AsArray()
           from sample in In(string.Join('/', ((string)project!).Split('\\')[..^1]) + "/README.md")
           select sample,
        .. In("docs/client.md"),
        .. In("docs/locks.md"),
        .. In("docs/settings.md"),
        .. In("docs/reference/settings.md"),
        // The front page's other samples are shortened ones of the packages.
        In("README.md").Single(static sample => sample.Code.Contains("locks.AcquireAsync", StringComparison.Ordinal)),
    ];

    public static string Read(string path) => File.ReadAllText(Path.Combine(Repository.Root, path));

    public static Dictionary<string, Type> Compile(ReadmeSample[] samples)
    {
        // Only an assembly with our key can see the surroundings.
        byte[] publicKey = typeof(SampleSurroundings).Assembly.GetName().GetPublicKey()!;
        var compilation = CSharpCompilation.Create(
            "ReadmeSamples",
            [Parse(DocumentationTests.Usings), Parse(Usings), .. samples.Select(Wrap)],
            DocumentationTests.References,
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, cryptoPublicKey: [.. publicKey], publicSign: true));
        using var image = new MemoryStream();
        EmitResult result = compilation.Emit(image);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics.Where(static found => found.Severity == DiagnosticSeverity.Error)));
        var assembly = Assembly.Load(image.ToArray());
        return samples.Index().ToDictionary(static sample => sample.Item.Id, sample => assembly.GetType($"Sample{sample.Index}")!);
    }

    public static IEnumerable<ReadmeSample> In(string readme, string text) =>
        Block().Matches(text).Select(block => new ReadmeSample(readme, text.AsSpan(0, block.Index).Count('\n') + 2, block.Groups[1].Value));

    private static IEnumerable<ReadmeSample> In(string readme) => In(readme, Read(readme));

    private static SyntaxTree Wrap(ReadmeSample sample, int number)
    {
        string code = Edits.Aggregate(sample.Code, static (text, edit) => Regex.Replace(text, edit.Pattern, edit.Replacement));
        bool declares = Parse(code).GetCompilationUnitRoot().Members.All(static member => member is BaseTypeDeclarationSyntax);
        string body = $"\n#line {sample.Line} \"{sample.Readme}\"\n{code}\n#line default\n";
        string members = declares ? body : $"public override async Task RunSampleAsync() {{{body}}}";
        return Parse($"internal sealed class Sample{number} : {typeof(SampleSurroundings).FullName} {{{members}}}");
    }

    private static CSharpSyntaxTree Parse(string code) => (CSharpSyntaxTree)CSharpSyntaxTree.ParseText(code);

    [GeneratedRegex("```(?:csharp|cs|c#)\r?\n(.*?)```", RegexOptions.Singleline | RegexOptions.IgnoreCase)]
    private static partial Regex Block();
}
