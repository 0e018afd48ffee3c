using System.Globalization;
using Etcd.Client;
using Etcd.LockWorker;

switch (args)
{
    case ["--starve", string url]:
        Starvation.LoseLocks(url);
        return;
    case ["--synchronous", string url, string count]:
        Starvation.AcquireSynchronously(url, int.Parse(count, CultureInfo.InvariantCulture));
        return;
    case ["--partitions", string instance, string url, string count]:
        await PartitionWorker.RunAsync(instance, url, int.Parse(count, CultureInfo.InvariantCulture));
        return;
    case ["--steady", string instance, string connectionString]:
        await SteadyWorker.RunAsync(instance, connectionString);
        return;
    case ["--deployed", string instance, string url]:
        await DeployedWorker.RunAsync(instance, url);
        return;
}

// A worker as the README shows it, for WorkerProofTests: it takes the lock "job", writes, releases the lock, and begins again. The locks go one way
// to etcd, which the test breaks; the writes go another, so that a worker that has lost its lock still reaches the data. It prints "lost" for each
// lock that it lost, and "broken" if a write was refused although it was sure to hold the lock. It ends with its input.
string name = args[0];
const int Writes = 10;
await using var client = new EtcdClient(new EtcdClientOptions { Endpoints = { args[1] }, Timeout = TimeSpan.FromSeconds(1) });
await using var locks = new EtcdLocks(client, new EtcdLocksOptions { TimeToLive = TimeSpan.FromSeconds(1) });
await using var data = new EtcdClient(args[2]);
_ = Task.Run(() =>
{
    Console.In.ReadToEnd();
    Environment.Exit(0);
});

while (true)
{
    await using EtcdLock held = await locks.AcquireAsync("job");
    for (int i = 0; i < Writes && await WriteAsync(held); i++)
        await Task.Delay(5);
}

async Task<bool> WriteAsync(EtcdLock held)
{
    // Text that sorts like the number.
    string value = held.FencingRevision.ToString("d19", CultureInfo.InvariantCulture) + " " + name;
    EtcdCompare isOld = EtcdCompare.Value("fenced").GreaterThan(value);
    bool wasAccepted;
    try
    {
        wasAccepted = !(await data.Kv.CommitAsync(new EtcdTxn().If(isOld).Else(EtcdOp.Put("fenced", value)))).Succeeded
            && (await data.Kv.CommitAsync(new EtcdTxn().If(held.StillHeld).Then(EtcdOp.Put("guarded", value)))).Succeeded;
    }
    catch (EtcdException e) when (e.IsTransient)
    {
        return true;
    }

    if (!wasAccepted)
        Console.WriteLine(held.IsLost ? "lost" : $"broken: {value} was refused");
    return wasAccepted;
}
