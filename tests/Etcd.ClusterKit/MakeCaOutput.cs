using System.Text;

namespace Etcd.ClusterKit;

/// <summary>The two values that <c>etcdctl make-ca</c> prints.</summary>
internal sealed record MakeCaOutput(string WithKey, string Public)
{
    public static async Task<MakeCaOutput> CreateAsync()
    {
        string printed = (await CtlProgram.Own.RunAsync(["make-ca"], "", TestContext.Current.CancellationToken)).Stdout;
        var values = printed.Trim().Split('\n').Select(static line => line.Split('=', 2)).ToDictionary(static p => p[0], static p => p[1]);
        return new MakeCaOutput(values["ETCD_ISSUING_CA"], values["ETCDCTL_CACERT_DATA"]);
    }

    public static string Pem(string value) => Encoding.ASCII.GetString(Convert.FromBase64String(value));
}
