using Etcd.Browser.Stores;
using Etcd.Client;

namespace Etcd.Browser.Tests.Stores;

public sealed class KeyRangesTests
{
    [Fact]
    public void Ranges_that_touch_are_joined()
    {
        var ranges = new KeyRanges([EtcdRange.Prefix("c"), EtcdRange.Between("a", "b"), EtcdRange.Single("x"), EtcdRange.Prefix("b"), EtcdRange.Prefix("aa")]);
        Assert.Equal([EtcdRange.Between("a", "d"), EtcdRange.Between("x", "x\0")], ranges.Ranges);
        Assert.Equal([EtcdRange.Between("b", "d"), EtcdRange.Between("x", "x\0")], ranges.Within(EtcdRange.From("b")));
        Assert.Equal([EtcdRange.Between("x", "x\0")], ranges.Within(EtcdRange.Prefix("x")));
        Assert.Empty(ranges.Within(EtcdRange.Prefix("e")));
        Assert.Equal([EtcdRange.Prefix("q")], KeyRanges.All.Within(EtcdRange.Prefix("q")));
        Assert.Equal([EtcdRange.All], new KeyRanges([EtcdRange.From("b"), EtcdRange.All, EtcdRange.Single("a")]).Ranges);
    }

    [Fact]
    public void Permissions_are_relative_to_a_namespace()
    {
        KeyRanges some = new KeyRanges([EtcdRange.Single("team/"), EtcdRange.Prefix("team/a/"), EtcdRange.Prefix("other/")]).InNamespace("team/");

        Assert.Equal([EtcdRange.Prefix("a/")], some.Ranges);
        Assert.True(new KeyRanges([EtcdRange.Prefix("team/")]).InNamespace("team/").IsAll);
        Assert.True(KeyRanges.All.InNamespace("team/").IsAll);
    }
}
