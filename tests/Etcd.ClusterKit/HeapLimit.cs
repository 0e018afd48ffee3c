using System.Globalization;

namespace Etcd.ClusterKit;

/// <summary>Limits a server's heap as a container does, and proves that the limit is in force.</summary>
internal static class HeapLimit
{
    /// <summary>The value is hexadecimal. The native executable ignores one that begins with 0x.</summary>
    public static Dictionary<string, string> Variables(long mebibytes) => new() { ["DOTNET_GCHeapHardLimit"] = $"{mebibytes << 20:x}" };

    public static async Task RequireAsync(string clientUrl, long mebibytes)
    {
        const string Name = "etcd_server_memory_heap_limit_bytes ";
        using var http = new HttpClient();
        string page = await http.GetStringAsync(new Uri(clientUrl + "/metrics"), TestContext.Current.CancellationToken);
        string line = page.Split('\n').Single(static l => l.StartsWith(Name, StringComparison.Ordinal));
        Assert.Equal(mebibytes << 20, (long)double.Parse(line[Name.Length..], CultureInfo.InvariantCulture));
    }
}
