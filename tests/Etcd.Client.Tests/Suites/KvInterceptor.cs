using Etcd.TestKit;

namespace Etcd.Client.Tests.Suites;

/// <summary>Stands before the key-value calls of a client; a test says what becomes of them.</summary>
internal static class KvInterceptor
{
    public static IEtcdClient Create(IEtcdClient client, Func<string, object?[], Func<object?>, object?> call)
    {
        IEtcdKv kv = InterceptingProxy.Create<IEtcdKv>(client.Kv, call);
        return InterceptingProxy.Create<IEtcdClient>(client, (name, _, go) => name == "get_Kv" ? kv : go());
    }
}
