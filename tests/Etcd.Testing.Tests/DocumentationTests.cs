using System.Net;
using System.Text.RegularExpressions;
using Etcd.TestKit;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Etcd.Testing.Tests;

/// <summary>Goal: the examples in the packages' API documentation, and in the READMEs that no other test compiles, do compile.</summary>
public sealed partial class DocumentationTests
{
    private const int ExamplesMin = 60;

    private static readonly string[] Readmes =
        ["README.md", "docs/locks.md", "docs/work.md", "Etcd.Server/README.md", "packages/Etcd.Aspire.Hosting/README.md"];

    internal const string Usings = """
        global using System;
        global using System.Buffers;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Net.Http;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using Aspire.Hosting;
        global using Aspire.Hosting.ApplicationModel;
        global using Etcd.Client;
        global using Etcd.Client.Hosting;
        global using Etcd.Configuration;
        global using Etcd.Protocol.Errors;
        global using Etcd.Protocol.Etcdserverpb;
        global using Etcd.DataProtection;
        global using Etcd.DistributedLock;
        global using Etcd.Testing;
        global using Grpc.Core;
        global using Grpc.Net.Client;
        global using Grpc.Net.Client.Balancer;
        global using Medallion.Threading;
        global using Microsoft.AspNetCore.Builder;
        global using Microsoft.AspNetCore.DataProtection;
        global using Microsoft.Extensions.Configuration;
        global using Microsoft.Extensions.DependencyInjection;
        global using Microsoft.Extensions.Hosting;
        global using Microsoft.Extensions.Time.Testing;
        global using OpenTelemetry.Metrics;
        global using OpenTelemetry.Trace;
        """;

    internal static MetadataReference[] References { get; } =
        [.. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator).Select(path => MetadataReference.CreateFromFile(path))];

    [Fact]
    public void Every_example_compiles()
    {
        (string File, string Code)[] examples = [.. Directory.EnumerateDirectories(Repository.Root)
            .Concat(Directory.EnumerateDirectories(Path.Combine(Repository.Root, "packages")))
            .Where(folder => File.Exists(Path.Combine(folder, "PublicAPI.Shipped.txt")))
            .SelectMany(folder => Directory.EnumerateFiles(folder, "*.cs", SearchOption.AllDirectories))
            .Concat(Readmes.Select(readme => Path.Combine(Repository.Root, readme))).SelectMany(ExamplesIn)];

        Assert.True(examples.Length >= ExamplesMin, $"{examples.Length} examples");
        AssertCompiled(examples);
    }

    internal static void AssertCompiled(IEnumerable<(string File, string Code)> examples)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        string surroundings = File.ReadAllText(Path.Combine(Repository.Root, "tests/Etcd.Testing.Tests/ExampleSurroundings.cs"));
        var compilation = CSharpCompilation.Create(
            "Examples",
            [Parse(Usings), Parse(surroundings), .. examples.Select((example, i) => Wrap(example.Code, example.File, i))],
            References,
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable));

        IEnumerable<Diagnostic> errors = compilation.GetDiagnostics(token)
            .Where(found => found.Severity == DiagnosticSeverity.Error);
        Assert.False(errors.Any(), string.Join('\n', errors));
    }

    private static IEnumerable<(string File, string Code)> ExamplesIn(string file) =>
        from Match match in Code().Matches(File.ReadAllText(file))
        select (file, WebUtility.HtmlDecode(CommentStart().Replace(match.Groups[1].Value, "")));

    // A line directive makes the compiler report errors by the documented file.
    private static SyntaxTree Wrap(string code, string file, int number)
    {
        bool declares = Parse(code).GetCompilationUnitRoot().Members.All(member => member is BaseTypeDeclarationSyntax);
        string path = Path.GetRelativePath(Repository.Root, file);
        bool isForAppHost = path.Contains("Aspire", StringComparison.Ordinal) || AppHostCall().IsMatch(code);
        string surroundings = isForAppHost ? "AppHostSurroundings" : "ExampleSurroundings";
        string body = $"#line 1 \"{path}\"\n{code}\n#line default\n";
        return Parse(declares
            ? $"namespace Examples.Of{number} {{\n{body}}}"
            : $"namespace Examples; internal sealed class Example{number} : {surroundings} {{ public static async Task RunAsync() {{\n{body}await Task.Yield(); }} }}");
    }

    private static CSharpSyntaxTree Parse(string code) =>
        (CSharpSyntaxTree)CSharpSyntaxTree.ParseText(code, cancellationToken: TestContext.Current.CancellationToken);

    [GeneratedRegex("(?:<code>|```csharp)(.*?)(?:</code>|```)", RegexOptions.Singleline)]
    private static partial Regex Code();

    [GeneratedRegex(@"builder\.(AddEtcd\(|AddProject<)")]
    private static partial Regex AppHostCall();

    [GeneratedRegex("^ */// ?", RegexOptions.Multiline)]
    private static partial Regex CommentStart();
}
