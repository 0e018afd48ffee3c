using Etcd.Server.Hosting;
using Etcd.Server.Node;

namespace Etcd.Bench.Profile.Bare;

/// <summary>The log and the store of a bare server. Alone, it stores and answers a put once that is durable.</summary>
internal class BareMember : IDisposable
{
    private readonly ThreadPoolCompletions _completions = new();

    public BareMember(string folder) => Log = new BareLog(folder, OnSynced);

    public BareStore Store { get; } = new();

    protected BareLog Log { get; }

    /// <summary>Completes once the put can be read here.</summary>
    public Task<byte[]> PutAsync(byte[] request)
    {
        var put = new BarePut(request);
        Propose(put);
        return put.Task;
    }

    public void Dispose() => Log.Dispose();

    protected virtual void Propose(BarePut put) => Log.Add(put);

    /// <summary>Runs on the thread that has synced, with the puts in the order in which they were added.</summary>
    protected virtual void OnSynced(List<BarePut> group)
    {
        foreach (BarePut put in group)
            Store.Put(put.Request);

        Answer(group);
    }

    /// <summary>On this thread if they are few, as the server does.</summary>
    protected void Answer(List<BarePut> puts)
    {
        if (InlinePolicy.MayAnswer(puts))
            _completions.RunShort(new AnswerBatch([.. puts]));
        else
            AnswerBatch.Post(_completions, puts);
    }
}
