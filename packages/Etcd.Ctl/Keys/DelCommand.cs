using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Keys;

/// <summary><c>del KEY [RANGE_END]</c>: deletes a key or a range.</summary>
internal sealed class DelCommand : ClientCommand
{
    // The pause after the warning: a second key is easily mistaken for another key to delete, rather than the end of a range.
    private static readonly TimeSpan RangeWarningDelay = TimeSpan.FromSeconds(2);

    private readonly Flag<bool> _prefix = Flag.Switch("prefix", "delete all keys that begin with <key>");
    private readonly Flag<bool> _prevKv = Flag.Switch("prev-kv", "also show the deleted key-value pairs");
    private readonly Flag<bool> _fromKey = Flag.Switch("from-key", "delete <key> and all keys after it");
    private readonly Flag<bool> _range = Flag.Switch("range", "delete from <key> up to [range_end] without a warning");

    public DelCommand()
        : base("del [options] <key> [range_end]", "Deletes a key or the keys in [key, range_end)", CommandGroups.Keys)
    {
        Add(_prefix, _prevKv, _fromKey, _range);
    }

    /// <summary>Makes the request that the arguments ask for. If it is for a range, the user is warned and may interrupt it.</summary>
    public async Task<DeleteRangeRequest> RequestOfAsync(Invocation call, CancellationToken cancellation)
    {
        if (call.Arguments.Count is 0 or > 2)
            throw Refusals.BadArguments("del command needs one argument as key and an optional argument as range_end");

        if (call.Get(_prefix) && call.Get(_fromKey))
            throw Refusals.BadArguments("`--prefix` and `--from-key` cannot be set at the same time, choose one");

        var range = KeyRange.Of(call.Arguments, call.Get(_prefix), call.Get(_fromKey));
        if (call.Arguments.Count == 2 && !call.Get(_range))
            await WarnAsync(call, cancellation);

        return new DeleteRangeRequest { Key = range.Key, RangeEnd = range.End, PrevKv = call.Get(_prevKv) };
    }

    public override IEnumerable<string> KeysOf(Invocation call) => call.Arguments;

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        DeleteRangeRequest request = await RequestOfAsync(call, cancellation);
        await using var server = ServerConnection.Open(call);
        server.Print(DeleteOutput.Answer(await server.Keys.DeleteRangeAsync(request, cancellationToken: cancellation), server.Style));
    }

    private static Task WarnAsync(Invocation call, CancellationToken cancellation)
    {
        call.Terminal.Error.WriteLine(
            $"Warning: Keys between {GoText.Quote(call.Arguments[0])} and {GoText.Quote(call.Arguments[1])} will be deleted. "
            + "Please interrupt the command within next 2 seconds to cancel. You can provide `--range` flag to avoid the delay.");
        return Task.Delay(RangeWarningDelay, cancellation);
    }
}
