using System.Text.Json;

namespace Aspire.Hosting.Run;

/// <summary>Finds in a member's output why its process exited.</summary>
internal static class FatalError
{
    // The restart waits for this.
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns the last fatal error; null if there is none, or the output cannot be read in time.</summary>
    public static async Task<string?> FindAsync(ResourceLoggerService loggers, string resourceId, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(ReadTimeout);
        try
        {
            return await loggers.GetAllAsync(resourceId)
                .SelectMany(static lines => lines)
                .Select(static line => Parse(line.Content))
                .LastOrDefaultAsync(static error => error is not null, limit.Token)
                .AsTask().WaitAsync(limit.Token);
        }
        catch (Exception) when (!cancellationToken.IsCancellationRequested)
        {
            // No failure to read the output may prevent the restart.
            return null;
        }
    }

    // 2026-01-02T03:04:05.678Z {"level":"fatal","ts":"...","msg":"failed to start etcd server","error":"listen tcp ..."}
    private static string? Parse(string line)
    {
        // Flags are checked before the log exists.
        if (line.IndexOf("error verifying flags, ", StringComparison.Ordinal) is >= 0 and int flags)
            return line[flags..];

        int start = line.IndexOf("{\"level\":\"fatal\"", StringComparison.Ordinal);
        if (start < 0)
            return null;

        using var entry = JsonDocument.Parse(line.AsMemory(start));
        string? message = entry.RootElement.GetProperty("msg").GetString();
        return entry.RootElement.TryGetProperty("error", out JsonElement error) ? $"{message}: {error}" : message;
    }
}
