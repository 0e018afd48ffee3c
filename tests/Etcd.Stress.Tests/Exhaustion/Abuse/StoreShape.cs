using Etcd.Protocol.Authpb;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Stress.Tests.Exhaustion.Abuse;

/// <summary>A store that is extreme in one way, sized for a memory limit. All its keys begin with "k/", so they also form the queue of lock "k".</summary>
internal sealed record StoreShape(string Name, int Keys, int KeyBytes = 9, int ValueBytes = 0, int Versions = 1, int Leases = 1, bool IsLeased = false, int Users = 0)
{
    /// <summary>The leases have the IDs from here on.</summary>
    public const long FirstLease = 1000;

    public static ByteString End { get; } = ByteString.CopyFromUtf8("k0");

    /// <summary>Each fills about four fifths of the index, or has more values than the heap.</summary>
    public static StoreShape[] All(int mebibytes)
    {
        int index = mebibytes == 128 ? 11 << 20 : 140 << 20;
        return
        [
            new("large values", Keys: mebibytes * 3 / 4, ValueBytes: 1_000_000),
            new("short keys", Keys: index / 125),
            new("leased keys", Keys: index / 320, IsLeased: true),
            new("long keys", Keys: index / 12_000, KeyBytes: 9000),
            new("history", Keys: 1000, ValueBytes: 100, Versions: index / 100_000),
            new("leases", Keys: 100, Leases: Math.Min(index / 512, 60_000)),
            new("users", Keys: 2000, ValueBytes: 10_000, Users: 200),
        ];
    }

    public ByteString Key(int number) => ByteString.CopyFromUtf8($"k/{number:D7}".PadRight(KeyBytes, '-'));

    /// <summary>The writes that make it, in steps. Those of one step may run at once.</summary>
    public IEnumerable<IEnumerable<IMessage>> Steps()
    {
        yield return Enumerable.Range(0, Leases).Select(static n => new LeaseGrantRequest { ID = FirstLease + n, TTL = 100_000 });

        var value = ByteString.CopyFrom(new byte[ValueBytes]);
        yield return
            from version in Enumerable.Range(0, Versions)
            from numbers in Enumerable.Range(0, Keys).Chunk(Math.Clamp(200_000 / (KeyBytes + ValueBytes), 1, 128))
            select new TxnRequest
            {
                Success = { numbers.Select(n => new RequestOp { RequestPut = new() { Key = Key(n), Value = value, Lease = IsLeased ? FirstLease : 0 } }) },
            };

        // Every user has every permission, so each further one is copied for all of them.
        IEnumerable<int> users = Enumerable.Range(0, Users);
        yield return users.Take(1).Select(static _ => new AuthRoleAddRequest { Name = "r0" });
        yield return users.Select(static n => new AuthUserAddRequest { Name = $"u{n}", Options = new() { NoPassword = true } });
        yield return users.Select(n => new AuthRoleGrantPermissionRequest { Name = "r0", Perm = new Permission { Key = Key(n) } });
        yield return users.Select(static n => new AuthUserGrantRoleRequest { User = $"u{n}", Role = "r0" });
    }
}
