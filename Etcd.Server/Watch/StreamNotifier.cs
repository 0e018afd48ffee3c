namespace Etcd.Server.Watch;

/// <summary>
/// Tells streams that they have responses to send. It collects them until the end of a step, because notifying immediately would cause one
/// write per event. Guarded by the hub's lock.
/// </summary>
internal sealed class StreamNotifier(WatchHubOptions options)
{
    private readonly List<WatchStream> _pending = [];

    public void NotifyLater(WatchStream stream)
    {
        if (!stream.TryBeginNotify())
            return;

        _pending.Add(stream);
        if (_pending.Count == options.NotifyBatchMax)
            Flush();
    }

    /// <summary>Notifies the collected streams: a few on this thread, and many on another.</summary>
    public void Flush()
    {
        if (_pending.Count > options.NotifyInlineMax && options.RunNotifications is { } run)
        {
            run(new NotificationBatch([.. _pending]));
        }
        else
        {
            foreach (WatchStream stream in _pending)
                stream.Notify();
        }

        _pending.Clear();
    }

    /// <summary>Notifies streams on another thread, without the hub's lock.</summary>
    private sealed class NotificationBatch(WatchStream[] streams) : IThreadPoolWorkItem
    {
        public void Execute()
        {
            foreach (WatchStream stream in streams)
                stream.Notify();
        }
    }
}
