using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.Runtime.InteropServices;
using Etcd.Bench;
using Etcd.Bench.Faults.Neighbor;
using Etcd.Bench.Leader;
using Etcd.Bench.Load;
using Etcd.Bench.Rollback;

if (!OperatingSystem.IsLinux())
{
    Console.Error.WriteLine("The bench needs Linux: it uses epoll and /proc.");
    return 1;
}

using var stop = new CancellationTokenSource();
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnStop);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnStop);
var root = new RootCommand("Benchmarks for the server and the SDK.")
{
    CompareCommand.Create(),
    AppHostCommand.Create(),
    LightCommand.Create(),
    LimitsCommand.Create(),
    FailoverCommand.Create(),
    FaultsCommand.Create(),
    FeaturesCommand.Create(),
    FloodCommand.Create(),
    LeaderCommand.Create(),
    LocksCommand.Create(),
    CandidateCommand.Create(),
    WatchCommand.Create(),
    StoreCommand.Create(),
    RollbackCommand.Create(),
    RollbackClientCommand.Create(),
    RestoreCommand.Create(),
    LoadCommand.Create(),
    SdkCommand.Create(),
    SessionsCommand.Create(),
    RenewalsCommand.Create(),
    ExpiryCommand.Create(),
    SettingsCommand.Create(),
    SharesCommand.Create(),
    StartupCommand.Create(),
    TokensCommand.Create(),
    ZonesCommand.Create(),
};
root.SetAction(typed => new HelpAction().Invoke(typed));
ParseResult typed = root.Parse(args is ["help"] ? [] : args);
if (typed.Action is ParseErrorAction wrong)
    wrong.ShowHelp = false;
try
{
    // Handle signals and exceptions here, so that an interrupted run still stops its servers.
    int code = await typed.InvokeAsync(new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null }, stop.Token);
    return typed.Errors.Count == 0 ? code : 2;
}
catch (SetupException exception)
{
    Console.Error.WriteLine(exception.Message);
    return 2;
}
catch (LoadFailedException exception)
{
    Console.Error.WriteLine($"The load failed: {exception.Message}");
    return 1;
}
catch (OperationCanceledException)
{
    Console.Error.WriteLine("Stopped.");
    return 130;
}

void OnStop(PosixSignalContext context)
{
    context.Cancel = true;
    stop.Cancel();
}
