using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;
using static Etcd.Protocol.Etcdserverpb.RangeRequest.Types;

namespace Etcd.Ctl.Keys;

/// <summary><c>get KEY [RANGE_END]</c>: reads a key or a range.</summary>
internal sealed class GetCommand : ClientCommand
{
    private readonly Flag<string> _consistency = Flag.Text(
        "consistency", "l (linearizable) or s (serializable, possibly stale)", "l", null, "l", "s");

    private readonly Flag<string> _order = Flag.Text("order", "sort order: ASCEND or DESCEND", "", null, "ASCEND", "DESCEND");
    private readonly Flag<string> _sortBy = Flag.Text(
        "sort-by", "sort field: CREATE, KEY, MODIFY, VALUE or VERSION", "", null, "CREATE", "KEY", "MODIFY", "VALUE", "VERSION");

    private readonly Flag<long> _limit = Flag.Number("limit", "maximum number of keys (0 for no limit)");
    private readonly Flag<bool> _prefix = Flag.Switch("prefix", "read all keys that begin with <key>");
    private readonly Flag<bool> _fromKey = Flag.Switch("from-key", "read <key> and all keys after it");
    private readonly Flag<long> _revision = Flag.Number("rev", "read the state at this revision (0 for the latest)");
    private readonly Flag<bool> _keysOnly = Flag.Switch("keys-only", "show only the keys");
    private readonly Flag<bool> _countOnly = Flag.Switch("count-only", "only count the keys (with --write-out=fields)");
    private readonly Flag<bool> _valueOnly = Flag.Switch("print-value-only", "show only the values (with --write-out=simple)");
    private readonly Flag<long> _minCreate = Flag.Number("min-create-rev", "omit keys created before this revision");
    private readonly Flag<long> _maxCreate = Flag.Number("max-create-rev", "omit keys created after this revision");
    private readonly Flag<long> _minModify = Flag.Number("min-mod-rev", "omit keys last modified before this revision");
    private readonly Flag<long> _maxModify = Flag.Number("max-mod-rev", "omit keys last modified after this revision");
    private readonly Flag<bool> _stream = Flag.Switch("stream", "stream the response in chunks to save server memory (etcd 3.7)");

    public GetCommand()
        : base("get [options] <key> [range_end]", "Reads a key or a range of keys", CommandGroups.Keys)
    {
        Add(
            _consistency, _order, _sortBy, _limit, _prefix, _fromKey, _revision, _keysOnly,
            _countOnly, _valueOnly, _minCreate, _maxCreate, _minModify, _maxModify,
            _stream);
    }

    /// <summary>Makes the request that the arguments ask for.</summary>
    public RangeRequest RequestOf(Invocation call)
    {
        if (call.Arguments.Count == 0)
            throw Refusals.BadArguments("get command needs one argument as key and an optional argument as range_end");

        if (call.Get(_prefix) && call.Get(_fromKey))
            throw Refusals.BadArguments("`--prefix` and `--from-key` cannot be set at the same time, choose one");

        if (call.Get(_keysOnly) && call.Get(_countOnly))
            throw Refusals.BadArguments("`--keys-only` and `--count-only` cannot be set at the same time, choose one");

        bool isSerializable = IsSerializable(call.Get(_consistency));
        var range = KeyRange.Of(call.Arguments, call.Get(_prefix), call.Get(_fromKey));
        (SortOrder order, SortTarget target) = SortOf(call);
        RequireOrder("Create", call.Get(_minCreate), call.Get(_maxCreate));
        RequireOrder("Mod", call.Get(_minModify), call.Get(_maxModify));
        return new RangeRequest
        {
            Key = range.Key,
            RangeEnd = range.End,
            Serializable = isSerializable,
            Limit = call.Get(_limit),
            Revision = Math.Max(call.Get(_revision), 0),
            SortOrder = order,
            SortTarget = target,
            KeysOnly = call.Get(_keysOnly),
            CountOnly = call.Get(_countOnly),
            MinCreateRevision = Math.Max(call.Get(_minCreate), 0),
            MaxCreateRevision = Math.Max(call.Get(_maxCreate), 0),
            MinModRevision = Math.Max(call.Get(_minModify), 0),
            MaxModRevision = Math.Max(call.Get(_maxModify), 0),
        };
    }

    public override IEnumerable<string> KeysOf(Invocation call) => call.Arguments;

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        RangeRequest request = RequestOf(call);
        await using var server = ServerConnection.Open(call);
        RangeResponse response = call.Get(_stream)
            ? await ReadStreamAsync(server, request, call.Has(GlobalFlags.Of(call).CommandTimeout), cancellation)
            : await server.Keys.RangeAsync(request, cancellationToken: cancellation);
        if (call.Get(_countOnly) && server.Style.Format != "fields")
            throw Refusals.BadArguments("--count-only is only for `--write-out=fields`");

        if (call.Get(_valueOnly) && server.Style.Format != "simple")
            throw Refusals.BadArguments("print-value-only is only for `--write-out=simple`");

        server.Print(RangeOutput.Answer(response, server.Style with { HasOnlyValues = call.Get(_valueOnly) }));
    }

    /// <summary>Whether a value of <c>--consistency</c> asks for a serializable read, which a member serves alone.</summary>
    public static bool IsSerializable(string consistency) => consistency switch
    {
        "s" => true,
        "l" => false,
        _ => throw new CommandFailedException(ExitCodes.BadFeature, $"unknown consistency flag {GoText.Quote(consistency)}"),
    };

    private static async Task<RangeResponse> ReadStreamAsync(
        ServerConnection server, RangeRequest request, bool isLimited, CancellationToken cancellation)
    {
        // A large range takes its time, so there is a limit only if the user sets one.
        DateTime? deadline = isLimited ? DateTime.UtcNow + server.Settings.Options.Timeout : null;
        var whole = new RangeResponse();
        await server.FailOverAsync(async () =>
        {
            using AsyncServerStreamingCall<RangeStreamResponse> stream = server.Keys.RangeStream(request, null, deadline, cancellation);
            whole = new RangeResponse();
            while (await stream.ResponseStream.MoveNext(cancellation))
                whole.MergeFrom(stream.ResponseStream.Current.RangeResponse);
        });
        return whole;
    }

    private (SortOrder Order, SortTarget Target) SortOf(Invocation call)
    {
        SortOrder order = call.Get(_order).ToUpperInvariant() switch
        {
            "" => SortOrder.None,
            "ASCEND" => SortOrder.Ascend,
            "DESCEND" => SortOrder.Descend,
            _ => throw new CommandFailedException(ExitCodes.BadFeature, $"bad sort order {call.Get(_order)}"),
        };
        SortTarget target = call.Get(_sortBy).ToUpperInvariant() switch
        {
            "" or "KEY" => SortTarget.Key,
            "CREATE" => SortTarget.Create,
            "MODIFY" => SortTarget.Mod,
            "VALUE" => SortTarget.Value,
            "VERSION" => SortTarget.Version,
            _ => throw new CommandFailedException(ExitCodes.BadFeature, $"bad sort target {call.Get(_sortBy)}"),
        };

        // As etcd's client: keys come in ascending order anyway, and asking for it would cost a sort.
        return (order == SortOrder.Ascend && target == SortTarget.Key ? SortOrder.None : order, target);
    }

    private static void RequireOrder(string name, long min, long max)
    {
        if (max > 0 && min > max)
            throw new CommandFailedException(ExitCodes.BadFeature, $"getMin{name}Rev(={min}) > getMax{name}Rev(={max})");
    }
}
