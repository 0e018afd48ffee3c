namespace Etcd.Testing.Tests;

public sealed partial class SolutionTests
{
    private const string MvcTesting = "Microsoft.AspNetCore.Mvc.Testing";

    /// <summary>Method: both projects come from the SDK's templates, and the test's body from the README.</summary>
    [Fact]
    public async Task The_documented_WebApplicationFactory_test_passes_in_a_new_solution()
    {
        await PackAsync(["Etcd.Protocol", "Etcd.Client", "Etcd.Configuration", "Etcd.Configuration.Hosting", "Etcd.Server", "Etcd.Testing"]);
        string[] commands =
        [
            "new sln",
            "new web -o Shop --no-restore",
            "new xunit -o Tests --no-restore",
            "sln add Shop Tests",
            "add Tests reference Shop",
            $"add Shop package Etcd.Configuration.Hosting -v {Version} --no-restore",
            $"add Tests package Etcd.Testing -v {Version} --no-restore",
            $"add Tests package {MvcTesting} -v {ConsumerSolution.VersionOf(MvcTesting)} --no-restore",
        ];
        foreach (string command in commands)
            await Consumer.RunAsync(Folder, command.Split(' '));

        await File.WriteAllTextAsync(Path.Combine(Folder, "Shop", "Program.cs"), """
            var builder = WebApplication.CreateBuilder(args);
            builder.AddEtcdConfiguration("etcd");
            var app = builder.Build();
            app.MapGet("/color", (IConfiguration settings) => settings["Paint:Color"]);
            app.Run();
            """, Cancel);
        await File.WriteAllTextAsync(Path.Combine(Folder, "Tests", "UnitTest1.cs"), $$"""
            using Etcd.Client;
            using Etcd.Testing;
            using Microsoft.AspNetCore.Mvc.Testing;

            namespace Tests;

            public class UnitTest1
            {
                [Fact]
                public async Task Test1()
                {
                    {{ConsumerSolution.ReadmeBlockWith("WebApplicationFactory<Program>", "docs/testing.md")}}
                }
            }
            """, Cancel);

        await Consumer.RunAsync(Folder, "build", "-v", "q");
        await TestAsync();
    }
}
