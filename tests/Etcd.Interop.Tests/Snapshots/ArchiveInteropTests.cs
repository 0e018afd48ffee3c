using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Snapshots;

/// <summary>
/// Goal: what the server archives in S3 comes back whole, here and in etcd. Method: SeaweedFS as the store, the server's program, which is killed, and a member of each program on the restored folder.
/// </summary>
[Needs("weed")]
public sealed class ArchiveInteropTests
{
    private static readonly string Place = $"s3://{S3Store.Bucket}/etcd";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Needs("etcd")]
    public async Task An_archive_in_S3_is_restored_here_and_in_etcd()
    {
        await using S3Store store = await S3Store.StartAsync(Token);
        string endpoint = store.Endpoint;
        StateDescription lived;
        await using (var server = ServerProcess.Create(ServerProgram.Ours, "--archive", Place, "--archive-s3-endpoint", endpoint))
        {
            server.Environment = S3Store.Credentials;
            await server.StartAsync(Token);
            await RichHistory.WriteAsync(server.ClientUrl, Token);
            lived = await StateDescription.OfAsync(server.ClientUrl, Token);
            await server.Process.WaitUntilAsync("the archive", () => IsArchivedAsync(endpoint, lived.Revision), Token);
            await using CapturedProcess ctl = CtlProgram.Own.StartReading(
                ["--endpoints", server.Endpoint, "restore", "--archive", Place, "--s3-endpoint", endpoint, "--to", $"{lived.Revision}", "--dry-run"], S3Store.Credentials);
            ctl.EndInput();
            Assert.Contains($"\nwould replace revision {lived.Revision} by revision {lived.Revision} ", (await ctl.WaitForExitAsync(Token)).Stdout, StringComparison.Ordinal);
            await server.KillAsync(Token);
        }

        Assert.Contains("the end of the log", await UtlAsync("archive", "verify", Place, "--s3-endpoint", endpoint), StringComparison.Ordinal);
        foreach (ServerProgram program in new[] { ServerProgram.Ours, ServerProgram.Real })
        {
            await using var restored = ServerProcess.Create(program);
            await UtlAsync("archive", "restore", Place, "--s3-endpoint", endpoint, "--data-dir", restored.DataFolder, "--bump-revision=0");
            await restored.StartAsync(Token);
            Assert.Equal(lived.Lines, (await StateDescription.OfAsync(restored.ClientUrl, Token)).Lines);
        }
    }

    [Fact]
    public async Task A_store_that_refuses_the_signature_is_named_with_its_reason()
    {
        await using S3Store store = await S3Store.StartAsync(Token);
        Assert.Empty(await UtlAsync("archive", "list", Place, "--s3-endpoint", store.Endpoint));
        CommandResult result = await UtlProgram.TryAsync(S3Store.CredentialsWith("wrong"), "archive", "list", Place, "--s3-endpoint", store.Endpoint);
        Assert.Equal(1, result.ExitCode);
        Assert.Contains($"list {Place}/: ", result.Stderr, StringComparison.Ordinal);
        Assert.Contains("signature", result.Stderr, StringComparison.Ordinal);
    }

    private static async ValueTask<bool> IsArchivedAsync(string endpoint, long revision)
    {
        string[] listed = (await UtlAsync("archive", "list", Place, "--s3-endpoint", endpoint)).TrimEnd('\n').Split(", ");
        return listed.Length > 4 && listed[4] == $"{revision}";
    }

    private static async Task<string> UtlAsync(params string[] arguments)
    {
        CommandResult result = await UtlProgram.TryAsync(S3Store.Credentials, arguments);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result.Stdout;
    }
}
