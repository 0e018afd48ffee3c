using Etcd.Server.Admission;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;

namespace Etcd.Server.Snapshots.Prepared;

/// <summary>
/// The states that a running member has prepared for a live restore. Each is loaded in the background, next to the member's
/// current state, so that a switch only has to swap the two. A switch never waits for the background load: if that is not done,
/// the apply thread loads the state itself. Any thread, except for the members of <see cref="IPreparedStates"/>.
/// </summary>
/// <param name="files">The files.</param>
/// <param name="store">The store that a state replaces.</param>
/// <param name="run">Runs work in the background.</param>
internal sealed class PreparedStates(PreparedFiles files, MvccStore store, Action<Action> run) : IPreparedStates
{
    private readonly Lock _gate = new();
    private readonly Dictionary<LogIndex, Held> _held = [];
    private readonly HashSet<Task> _running = [];
    private LogIndex _newest;

    public PreparedFiles Files => files;

    /// <summary>The loaded state; null if there is none. The caller may only read its statistics.</summary>
    public PreparedState? Loaded
    {
        get
        {
            lock (_gate)
                return _held.Count == 0 ? null : _held.Values.Select(static held => held.Loaded).FirstOrDefault(static state => state is not null);
        }
    }

    /// <summary>The states that the member has.</summary>
    public IReadOnlyList<PreparedName> Names
    {
        get
        {
            lock (_gate)
                return [.. _held.Values.Select(static held => held.Name).OrderBy(static name => name.Id.Value)];
        }
    }

    /// <summary>Finds the states that an earlier run of the member has left, and deletes those that no entry can ask for. Call it once, first.</summary>
    /// <param name="applied">The last entry in the member's state.</param>
    /// <param name="prepared">The state that the cluster can switch to after that entry; zero if there is none.</param>
    public void Recover(LogIndex applied, LogIndex prepared)
    {
        foreach (PreparedName name in files.All())
        {
            if (IsObsolete(name.Id, applied, prepared))
                files.Delete(name);
            else
                _held[name.Id] = new Held(name, checksHash: true, new CancellationTokenSource());

            _newest = name.Id > _newest ? name.Id : _newest;
        }
    }

    /// <summary>Finds a state.</summary>
    public PreparedName? Find(LogIndex id)
    {
        lock (_gate)
            return _held.TryGetValue(id, out Held? held) ? held.Name : null;
    }

    /// <summary>
    /// Whether a state arrives for the first time. It arrives again if its sender has lost the connection. The new file may then
    /// replace a durable one, so it must be durable itself.
    /// </summary>
    public bool IsFirst(LogIndex id)
    {
        lock (_gate)
        {
            if (id <= _newest)
                return false;

            _newest = id;
            return true;
        }
    }

    /// <summary>Keeps a received state, which is complete.</summary>
    public PreparedName Add(IncomingState incoming, LogIndex id)
    {
        PreparedName name = files.Keep(incoming, id);
        PreparedState? loaded;
        lock (_gate)
        {
            loaded = _held.GetValueOrDefault(id)?.End();
            _held[id] = new Held(name, checksHash: false, new CancellationTokenSource());
        }

        loaded?.Import.Store.GiveUp();
        return name;
    }

    /// <summary>Loads a state in the background.</summary>
    /// <returns>
    /// The state, whose statistics are all that the caller may read. Fails if it cannot be read or stored, and with
    /// <see cref="OperationCanceledException"/> if it is no longer needed.
    /// </returns>
    public Task<PreparedState> LoadAsync(LogIndex id)
    {
        lock (_gate)
        {
            return _held.TryGetValue(id, out Held? held)
                ? RunAsync(() => Load(held))
                : Task.FromException<PreparedState>(new OperationCanceledException("the state was withdrawn"));
        }
    }

    /// <summary>Runs blocking work in the background.</summary>
    public Task<T> RunAsync<T>(Func<T> work)
    {
        TaskCompletionSource<T> done = TaskSource.New<T>();
        lock (_gate)
            _running.Add(done.Task);

        run(() =>
        {
            try
            {
                done.TrySetResult(work());
            }
            catch (Exception e)
            {
                // A corrupt snapshot can cause any exception. It must not stop the member.
                done.TryFail(e);
            }

            lock (_gate)
                _running.Remove(done.Task);
        });
        return done.Task;
    }

    /// <summary>Discards the loaded states, so that the store's directory can be closed. The files are kept.</summary>
    public async Task StopAsync()
    {
        Task[] running;
        lock (_gate)
        {
            foreach (Held held in _held.Values)
                held.Stop();

            running = [.. _running];
        }

        await Task.WhenAll(running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            foreach (Held held in _held.Values)
                held.TakeLoaded()?.Import.Store.GiveUp();
        }
    }

    /// <inheritdoc/>
    public PreparedState Take(PreparedName name)
    {
        lock (_gate)
        {
            if (_held.TryGetValue(name.Id, out Held? held) && held.Name == name)
            {
                if (held.End() is { } loaded)
                    return loaded;
            }
        }

        return new StoredStates(files, store.NewImport).Take(name);
    }

    /// <inheritdoc/>
    public void Withdraw(LogIndex id) => Delete(held => held.Name.Id == id);

    /// <inheritdoc/>
    public void Forget(LogIndex checkpoint, LogIndex prepared) => Delete(held => IsObsolete(held.Name.Id, checkpoint, prepared));

    /// <summary>
    /// A state's id is the index of the entry that began its preparation. After that entry, the state is either the one that the cluster can switch to,
    /// or no later entry can ask for it.
    /// </summary>
    private static bool IsObsolete(LogIndex id, LogIndex applied, LogIndex prepared) => id <= applied && id != prepared;

    private PreparedState Load(Held held)
    {
        held.Stopping.ThrowIfCancellationRequested();
        MemoryBudget budget = store.Budget;
        StoreImport import = store.NewImport(files.MayStayInMemory(held.Name, budget.QueueBytes));
        import.IndexBytesMax = Math.Min(budget.StateBytes, budget.StatePeakBytes - store.MemoryBytes);
        try
        {
            PreparedState state = files.Load(held.Name, import, held.ChecksHash, held.Stopping);
            lock (_gate)
            {
                held.Stopping.ThrowIfCancellationRequested();
                held.SetLoaded(state);
            }

            return state;
        }
        catch
        {
            import.GiveUp();
            throw;
        }
    }

    private void Delete(Func<Held, bool> isObsolete)
    {
        Held[] obsolete;
        lock (_gate)
        {
            obsolete = [.. _held.Values.Where(isObsolete)];
            foreach (Held held in obsolete)
            {
                held.Stop();
                _held.Remove(held.Name.Id);
            }
        }

        if (obsolete.Length > 0)
            _ = RunAsync(() => Delete(obsolete));
    }

    private bool Delete(Held[] obsolete)
    {
        foreach (Held held in obsolete)
        {
            held.TakeLoaded()?.Import.Store.GiveUp();
            try
            {
                files.Delete(held.Name);
            }
            catch (FileSystemException)
            {
                // Some file systems need space even to delete a file. The next start deletes it.
            }
        }

        return true;
    }

    /// <summary>A state that the member has on its disk.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="checksHash">Whether the file may have been corrupted since it was written.</param>
    /// <param name="stopping">Cancels loading. It has no timer, so it need not be disposed.</param>
    private sealed class Held(PreparedName name, bool checksHash, CancellationTokenSource stopping)
    {
        private PreparedState? _loaded;

        public PreparedName Name => name;

        public bool ChecksHash => checksHash;

        /// <summary>Cancelled once the state no longer needs to be loaded.</summary>
        public CancellationToken Stopping => stopping.Token;

        public PreparedState? Loaded => _loaded;

        public void Stop() => stopping.Cancel();

        public void SetLoaded(PreparedState state) => _loaded = state;

        public PreparedState? TakeLoaded() => Interlocked.Exchange(ref _loaded, null);

        /// <summary>Stops loading, and takes what is loaded.</summary>
        public PreparedState? End()
        {
            Stop();
            return TakeLoaded();
        }
    }
}
