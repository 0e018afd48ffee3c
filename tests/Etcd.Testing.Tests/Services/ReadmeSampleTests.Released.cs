using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Testing.Tests.Services;

/// <summary>The samples of the last release's docs, read from the Git history, against today's packages.</summary>
public sealed partial class ReadmeSampleTests
{
    private const string Release = "e9e10dd7";

    // These need more than a service's grants.
    private static readonly string[] Administrative = ["PrepareRestoreAsync", "RollbackAsync"];

    // These are files of their own, or need packages that this project lacks.
    private static readonly string[] Foreign = ["#:sdk", "Kubernetes", "PublishAsDockerComposeService", "DistributedApplicationTestingBuilder"];

    [Theory]
    [InlineData("Etcd.Client/README.md")]
    [InlineData("Etcd.Client.Hosting/README.md")]
    [InlineData("Etcd.Configuration/README.md")]
    [InlineData("Etcd.Configuration.Hosting/README.md")]
    [InlineData("packages/Etcd.DataProtection/README.md")]
    [InlineData("packages/Etcd.DistributedLock/README.md")]
    [Trait("Category", "Slow")]
    [Needs("git")]
    public async Task The_released_samples_of_a_package_still_run(string page)
    {
        ReadmeSample[] samples = await ReadReleasedAsync(page, except: NoClientCode.Select(static other => other.Code));
        Dictionary<string, Type> compiled = ReadmeSamples.Compile(samples);

        await Assert.AllAsync(samples.Where(static sample => !Administrative.Any(sample.Code.Contains)), sample => RunAsync(compiled[sample.Id]));
    }

    [Theory]
    [InlineData("README.md")]
    [InlineData("docs/client.md")]
    [InlineData("docs/deploy.md")]
    [InlineData("docs/kubernetes.md")]
    [InlineData("docs/locks.md")]
    [InlineData("docs/rollouts.md")]
    [InlineData("docs/settings.md")]
    [InlineData("docs/sizing.md")]
    [InlineData("docs/work.md")]
    [InlineData("packages/Etcd.Aspire.Hosting/README.md")]
    [Trait("Category", "Slow")]
    [Needs("git")]
    public async Task The_released_samples_of_a_guide_still_compile(string page)
    {
        ReadmeSample[] samples = await ReadReleasedAsync(page, except: Foreign);

        DocumentationTests.AssertCompiled(samples.Select(static sample => (Path.Combine(Repository.Root, sample.Readme), sample.Code)));
    }

    private static async Task<ReadmeSample[]> ReadReleasedAsync(string page, IEnumerable<string> except)
    {
        CommandResult shown = await CapturedProcess.RunAsync("git", ["-C", Repository.Root, "show", $"{Release}:{page}"], cancellation: Cancel);
        Assert.True(shown.ExitCode == 0, $"Fetch the whole history.\n{shown}");
        ReadmeSample[] samples = [.. ReadmeSamples.In(page, shown.Stdout).Where(sample => !except.Any(sample.Code.Contains))];
        Assert.NotEmpty(samples);
        return samples;
    }
}
