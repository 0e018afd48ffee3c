using System.Diagnostics;
using System.Reflection;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Etcd.Stress.Tests.Exhaustion.Abuse;

/// <summary>
/// Goal: no request takes a member down. Method: every RPC of every service descriptor is sent to three members, as an extreme request and by a
/// badly behaved client, on an extreme store. A seed chooses all of that. After each burst the members must serve and release its memory; after each
/// seed they must have equal hashes and restart.
/// </summary>
[Collection(SerialCollection.Name)]
public sealed class AbuseTests(ITestOutputHelper output)
{
    private static readonly MethodDescriptor[] Methods =
    [
        .. from type in typeof(RpcReflection).Assembly.GetTypes()
           let file = type.GetProperty("Descriptor", BindingFlags.Public | BindingFlags.Static)?.GetValue(null) as FileDescriptor
           from service in file?.Services ?? []
           from method in service.Methods
           orderby method.FullName
           select method,
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(128, 7)]
    [InlineData(512, 6)]
    public Task Every_method_is_served_or_refused(int mebibytes, int seed) => RunAsync(mebibytes, seed, burstsPerField: 0);

    /// <summary>Seven seeds in a row cover all stores, and then the limit changes.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Random")]
    public Task Cluster_survives_extreme_requests_from_many_seeds() => Seeded.EachAsync(7, seed => RunAsync((seed - 1) / 7 % 2 == 0 ? 128 : 512, seed, burstsPerField: 1));

    /// <summary>Each response needs arrays that are larger than the margin below the heap's limit, on a heap that is full of garbage.</summary>
    [Fact]
    public async Task Huge_json_lists_are_served_or_refused()
    {
        var shape = new StoreShape("lists", Keys: 2000, ValueBytes: 10_000);
        await using AbusedCluster cluster = await AbusedCluster.StartAsync(512, shape);
        int served = 0;
        for (int i = 0; i < 12; i++)
        {
            await using (var burst = new Burst(KV.Descriptor.FindMethodByName("Range"), ClientMisbehavior.NeverReads, Wire.Json, token: null))
            {
                cluster.Doing = $"burst {i}";
                await burst.StartAsync([cluster.Urls[0]], [new RangeRequest { Key = shape.Key(0), RangeEnd = i % 2 == 0 ? shape.Key(90) : StoreShape.End }]);
                await burst.Done.WaitAsync(Patience, Token);
                served += burst.Served;
            }

            await cluster.RecoverAsync();
        }

        Assert.NotEqual(0, served);
    }

    /// <summary>Every member parses the names of a command outside any reservation, so huge ones must not reach the log.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Floods_of_huge_names_leave_all_members_serving()
    {
        await using AbusedCluster cluster = await AbusedCluster.StartAsync(128, StoreShape.All(128)[0]);
        var huge = new AuthUserGrantRoleRequest { User = new string('x', 1_300_000), Role = "r0" };
        var small = new AuthUserGrantRoleRequest { User = "u0", Role = "r0" };
        for (int i = 0; i < 60; i++)
        {
            await using (var burst = new Burst(Auth.Descriptor.FindMethodByName("UserGrantRole"), ClientMisbehavior.NeverReads, Wire.Json, token: null))
            {
                cluster.Doing = $"burst {i}";
                await burst.StartAsync(cluster.Urls, [.. Enumerable.Range(i, 3).Select(n => n % 3 == 0 ? small : huge)]);
                await burst.Done.WaitAsync(Patience, Token);
                await cluster.RequireServingAsync(alsoLarge: true);
            }

            await cluster.RecoverAsync();
        }
    }

    // Requests with many fields, directly or nested, have more ways to be extreme.
    private static int FieldsOf(MessageDescriptor type, int depth = 0) => type.Fields.InDeclarationOrder()
        .Sum(field => field.FieldType == FieldType.Message && depth < 2 ? FieldsOf(field.MessageType, depth + 1) : 1);

    private async Task RunAsync(int mebibytes, int seed, int burstsPerField)
    {
        var random = new Random(seed);
        StoreShape[] shapes = StoreShape.All(mebibytes);
        StoreShape shape = shapes[seed % shapes.Length];
        MethodDescriptor[] methods = [.. Methods.SelectMany(m => Enumerable.Repeat(m, 1 + (burstsPerField * Math.Min(FieldsOf(m.InputType) / 3, 12))))];
        random.Shuffle(methods);
        if (Environment.GetEnvironmentVariable("ETCD_ABUSE_METHODS") is { } only)
            methods = random.GetItems([.. Methods.Where(m => only.Split(',').Contains(m.Name))], Methods.Length);

        await using AbusedCluster cluster = await AbusedCluster.StartAsync(mebibytes, shape);
        int served = 0;
        foreach (MethodDescriptor method in methods)
        {
            Extreme extreme = random.GetItems<Extreme>([Extreme.Amplifying, Extreme.Amplifying, .. Enum.GetValues<Extreme>()], 1)[0];
            ClientMisbehavior clientMisbehavior = random.GetItems<ClientMisbehavior>([ClientMisbehavior.Flood, .. Enum.GetValues<ClientMisbehavior>()], 1)[0];
            Wire wire = random.GetItems<Wire>([Wire.Grpc, Wire.Grpc, Wire.Gzip, Burst.JsonPathOf(method) is null ? Wire.Grpc : Wire.Json], 1)[0];
            string what = $"seed {seed}, {mebibytes} MiB, {shape.Name}: {method.FullName}, {extreme}, {clientMisbehavior}, {wire}";
            (long revision, ulong index) = await cluster.PositionAsync();
            var maker = new Random(random.Next());
            IMessage[] requests = [.. Enumerable.Range(0, 3).Select(_ => new ExtremeRequestGenerator(maker, extreme, shape, revision, index).Make(method.InputType))];
            var time = Stopwatch.StartNew();
            await using (var burst = new Burst(method, clientMisbehavior, wire, random.Next(5) == 0 ? null : cluster.Token))
            {
                cluster.Doing = what;
                await burst.StartAsync(cluster.Urls, requests);

                // Locks, watches and stalled calls never end by themselves.
                await Task.WhenAny(burst.Done, Task.Delay(TimeSpan.FromSeconds(burstsPerField == 0 ? 0.3 : clientMisbehavior <= ClientMisbehavior.Flood ? 3 : 1), Token));
                await cluster.RequireServingAsync(alsoLarge: clientMisbehavior > ClientMisbehavior.Flood && !method.IsServerStreaming);
                served += burst.Served;
                what += $": {burst.Served} served";
            }

            await cluster.RecoverAsync();
            output.WriteLine($"{what}, {time.Elapsed.TotalSeconds:f1} s");
        }

        Assert.NotEqual(0, served);
        await cluster.RequireEqualAndRestartAsync();
    }
}
