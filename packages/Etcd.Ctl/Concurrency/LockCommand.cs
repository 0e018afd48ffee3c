using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Ctl.Concurrency;

/// <summary><c>lock NAME [PROGRAM]</c>: holds a lock until it is interrupted, or while a program runs.</summary>
internal sealed class LockCommand : ClientCommand
{
    private const long DefaultOfSessions = 60;

    private readonly Flag<long> _ttl = Flag.Number("ttl", "session TTL in seconds: how long the lock remains if this command is killed", 10);

    public LockCommand()
        : base("lock <lockname> [exec-command arg1 arg2 ...]", "Acquires a named lock", CommandGroups.Concurrency)
    {
        Add(_ttl);
    }

    public override string Details => """
        Waits for a lock, shows its key, and holds it until this command is interrupted.

        If a program is given, holds the lock while it runs and returns its exit code. ETCD_LOCK_KEY is set to the lock's key, and
        ETCD_LOCK_REV to the revision at which it was acquired.

        If the lock is lost, the command fails. A running program is not stopped: the command warns immediately, and fails when the program exits.
        """;

    public override bool IsInterruptibleInBackground => true;

    public override IEnumerable<string> KeysOf(Invocation call) => call.Arguments.Take(1);

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        if (call.Arguments.Count == 0)
            throw Refusals.BadArguments("lock takes a lock name argument and an optional command to execute");

        await using var server = ServerConnection.Open(call);
        using var interruptHandler = new InterruptHandler(cancellation);
        long ttl = call.Get(_ttl) > 0 ? call.Get(_ttl) : DefaultOfSessions;
        await using EtcdSession session =
            await server.WaitAsync(server.Client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(ttl), interruptHandler.Token));
        await using EtcdLock held =
            await server.WaitAsync(new EtcdMutex(session, RawText.Encode(call.Arguments[0])).LockAsync(interruptHandler.Token));
        RangeResponse key = await server.Keys.RangeAsync(SessionKeys.RequestOf(held.Key), cancellationToken: interruptHandler.Token);
        if (!SessionKeys.IsHeld(key, session, held.FencingRevision))
            throw new CommandFailedException(ExitCodes.Error, "lock lost on init");

        if (call.Arguments.Count > 1)
        {
            await using (held.LostToken.Register(() => WarnOfLoss(call.Terminal)))
                await RunProgramAsync([.. call.Arguments.Skip(1)], key);
            await RequireStillHeldAsync(session, held);
            return;
        }

        // Scripts expect an empty value, as etcd's etcdctl prints it. "locks list" shows the holder.
        key.Kvs[0].Value = ByteString.Empty;
        server.Print(RangeOutput.Answer(key, server.Style));
        if (await SessionKeys.WaitAsync(held.LostToken, interruptHandler.Token))
            throw new CommandFailedException(ExitCodes.Error, await SessionKeys.CauseOfLossAsync(session));
    }

    private static void WarnOfLoss(Terminal terminal) =>
        terminal.Error.WriteLine("Warning: the lock is lost, and the program is still running; another client may hold the lock now");

    // The lock's LostToken lags behind the store, so only the store can confirm that the program held the lock until it exited.
    private static async Task RequireStillHeldAsync(EtcdSession session, EtcdLock held)
    {
        string cause;
        try
        {
            if (!held.IsLost && (await session.Client.Kv.CommitAsync(new EtcdTxn().If(held.StillHeld).Then(EtcdOp.Get(held.Key)))).Succeeded)
                return;
            cause = await SessionKeys.CauseOfLossAsync(session);
        }
        catch (EtcdException e)
        {
            cause = ErrorMessages.MessageOf(e);
        }

        throw new CommandFailedException(
            ExitCodes.Error, $"the program succeeded, but may have run without the lock ({cause}); check its work before you run it again");
    }

    private static async Task RunProgramAsync(string[] program, RangeResponse key)
    {
        (int exitCode, string? failure) = await ChildProgram.RunAsync(program, new Dictionary<string, string>
        {
            ["ETCD_LOCK_KEY"] = RawText.Decode(key.Kvs[0].Key.Span),
            ["ETCD_LOCK_REV"] = GoText.Number(key.Header.Revision),
        });
        if (failure is not null)
            throw new CommandFailedException(exitCode, failure);
    }
}
