namespace Etcd.TestKit.Processes;

/// <summary>A new cluster agrees on its version shortly after its first election.</summary>
internal static class ClusterVersion
{
    /// <summary>Whether the member at a client URL knows an agreed version.</summary>
    public static async Task<bool> IsAgreedAsync(HttpClient http, Uri member, CancellationToken cancellation) =>
        !(await http.GetStringAsync(new Uri(member, "/version"), cancellation)).Contains("not_decided", StringComparison.Ordinal);
}
