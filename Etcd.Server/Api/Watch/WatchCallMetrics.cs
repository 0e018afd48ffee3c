using Etcd.Server.Api.Metrics;
using Etcd.Server.Watch;

namespace Etcd.Server.Api.Watch;

/// <summary>Counts what watch calls receive and send. Thread-safe.</summary>
internal sealed class WatchCallMetrics(GrpcMetrics grpc)
{
    private MethodMetrics? _method;

    // Looked up on first use: the method is registered when it is bound, before any call.
    private MethodMetrics? Method => _method ??= grpc.Of("/etcdserverpb.Watch/Watch");

    public void CountReceived(long bytes)
    {
        grpc.ReceivedBytes.Add(bytes);
        Method?.CountReceived();
    }

    public void CountMessages(int messages, long bytes)
    {
        grpc.SentBytes.Add(bytes);
        Method?.CountSent(messages);
    }

    /// <summary>Records the duration of responses sent together.</summary>
    /// <param name="shares">The responses.</param>
    /// <param name="took">The duration for all of them.</param>
    public void CountSends(List<WatchQueueEntry> shares, TimeSpan took)
    {
        int messages = 0;
        foreach (WatchQueueEntry share in shares)
            messages += share.Count;

        TimeSpan each = took / messages;
        foreach (WatchQueueEntry share in shares)
        {
            if (share.EventsEach > 0)
            {
                CountEvents(share.Count, share.EventsEach, each);
            }
            else
            {
                CountSend(share.Single!, each);
            }
        }
    }

    /// <summary>Records the duration of one response.</summary>
    public void CountSend(WatchBatch batch, TimeSpan took)
    {
        if (batch.EventCount > 0)
        {
            CountEvents(1, batch.EventCount, took);
        }
        else if (batch.Created || batch.Canceled)
        {
            grpc.WatchControlSends.Observe(took);
        }
        else
        {
            grpc.WatchProgressSends.Observe(took);
        }
    }

    private void CountEvents(int responses, int eventsEach, TimeSpan took)
    {
        grpc.WatchSends.Observe(took, responses);
        grpc.WatchSendsPerEvent.Observe(took / eventsEach, responses);
    }
}
