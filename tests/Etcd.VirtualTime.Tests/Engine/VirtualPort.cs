using Etcd.TestKit.Network;

namespace Etcd.VirtualTime.Tests.Engine;

/// <summary>An address at which clients reach a member, with faults like those of a <see cref="FaultProxy"/>.</summary>
public sealed class VirtualPort
{
    internal VirtualPort(int number, VirtualMember member) => (Number, Member) = (number, member);

    public int Number { get; }

    public string Url => $"http://member.invalid:{Number}";

    public bool IsRefusing { get; private set; }

    /// <summary>Added to each message, in both directions.</summary>
    public Func<TimeSpan> Latency { get; set; } = static () => TimeSpan.Zero;

    /// <summary>The methods that clients have called, in order.</summary>
    public List<string> Methods { get; } = [];

    public int OpenCalls => Calls.Count();

    internal ProxyDirection Held { get; private set; }

    internal VirtualMember Member { get; }

    private IEnumerable<Exchange> Calls => Member.Calls.Where(call => call.Port == this).ToArray();

    /// <summary>Holds back all messages in this direction, without losing any.</summary>
    public void Hold(ProxyDirection direction = ProxyDirection.Both) => Held |= direction;

    public void Release()
    {
        Held = default;
        foreach (Exchange call in Calls)
            call.Resume();
    }

    /// <summary>Breaks all calls, and refuses new ones.</summary>
    public void Close()
    {
        IsRefusing = true;
        Reset();
    }

    public void Open() => IsRefusing = false;

    /// <summary>Breaks all calls.</summary>
    public void Reset()
    {
        foreach (Exchange call in Calls)
            call.Break();
    }
}
