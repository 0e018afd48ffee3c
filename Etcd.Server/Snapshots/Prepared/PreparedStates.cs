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
    private readonly Dictionary<LogIndex, PreparedEntry> _held = [];
    private readonly HashSet<Task> _running = [];
    private LogIndex _newest;

    public PreparedFiles Files => files;

    /// <summary>The loaded state; null if there is none. The caller may only read its statistics.</summary>
    public PreparedState? Loaded
    {
        get
        {
            lock (_gate)
                return _held.Count == 0 ? null : _held.Values.Select(static preparedEntry => preparedEntry.Loaded).FirstOrDefault(static state => state is not null);
        }
    }

    /// <summary>The states that the member has.</summary>
    public IReadOnlyList<PreparedStateName> Names
    {
        get
        {
            lock (_gate)
                return [.. _held.Values.Select(static preparedEntry => preparedEntry.Name).OrderBy(static name => name.Id.Value)];
        }
    }

    /// <summary>Finds the states that an earlier run of the member has left, and deletes those that no entry can ask for. Call it once, first.</summary>
    /// <param name="applied">The last entry in the member's state.</param>
    /// <param name="prepared">The state that the cluster can switch to after that entry; zero if there is none.</param>
    public void Recover(LogIndex applied, LogIndex prepared)
    {
        foreach (PreparedStateName name in files.All())
        {
            if (IsObsolete(name.Id, applied, prepared))
                files.Delete(name);
            else
                _held[name.Id] = new PreparedEntry(name, checksHash: true, new CancellationTokenSource());

            _newest = name.Id > _newest ? name.Id : _newest;
        }
    }

    /// <summary>Finds a state.</summary>
    public PreparedStateName? Find(LogIndex id)
    {
        lock (_gate)
            return _held.TryGetValue(id, out PreparedEntry? preparedEntry) ? preparedEntry.Name : null;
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
    public PreparedStateName Add(IncomingState incoming, LogIndex id)
    {
        PreparedStateName name = files.Keep(incoming, id);
        PreparedState? loaded;
        lock (_gate)
        {
            loaded = _held.GetValueOrDefault(id)?.End();
            _held[id] = new PreparedEntry(name, checksHash: false, new CancellationTokenSource());
        }

        loaded?.Import.Store.Discard();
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
            return _held.TryGetValue(id, out PreparedEntry? preparedEntry)
                ? RunAsync(() => Load(preparedEntry))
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
            foreach (PreparedEntry preparedEntry in _held.Values)
                preparedEntry.Stop();

            running = [.. _running];
        }

        await Task.WhenAll(running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            foreach (PreparedEntry preparedEntry in _held.Values)
                preparedEntry.TakeLoaded()?.Import.Store.Discard();
        }
    }

    /// <inheritdoc/>
    public PreparedState Take(PreparedStateName name)
    {
        lock (_gate)
        {
            if (_held.TryGetValue(name.Id, out PreparedEntry? preparedEntry) && preparedEntry.Name == name)
            {
                if (preparedEntry.End() is { } loaded)
                    return loaded;
            }
        }

        return new OfflinePreparedStates(files, store.NewImport).Take(name);
    }

    /// <inheritdoc/>
    public void Withdraw(LogIndex id) => Delete(preparedEntry => preparedEntry.Name.Id == id);

    /// <inheritdoc/>
    public void Forget(LogIndex checkpoint, LogIndex prepared) => Delete(preparedEntry => IsObsolete(preparedEntry.Name.Id, checkpoint, prepared));

    /// <summary>
    /// A state's id is the index of the entry that began its preparation. After that entry, the state is either the one that the cluster can switch to,
    /// or no later entry can ask for it.
    /// </summary>
    private static bool IsObsolete(LogIndex id, LogIndex applied, LogIndex prepared) => id <= applied && id != prepared;

    private PreparedState Load(PreparedEntry preparedEntry)
    {
        preparedEntry.Stopping.ThrowIfCancellationRequested();
        MemoryBudget budget = store.Budget;
        StoreImport import = store.NewImport(files.MayStayInMemory(preparedEntry.Name, budget.QueueBytes));
        import.IndexBytesMax = Math.Min(budget.StateBytes, budget.StatePeakBytes - store.MemoryBytes);
        try
        {
            PreparedState state = files.Load(preparedEntry.Name, import, preparedEntry.ChecksHash, preparedEntry.Stopping);
            lock (_gate)
            {
                preparedEntry.Stopping.ThrowIfCancellationRequested();
                preparedEntry.SetLoaded(state);
            }

            return state;
        }
        catch
        {
            import.Discard();
            throw;
        }
    }

    private void Delete(Func<PreparedEntry, bool> isObsolete)
    {
        PreparedEntry[] obsolete;
        lock (_gate)
        {
            obsolete = [.. _held.Values.Where(isObsolete)];
            foreach (PreparedEntry preparedEntry in obsolete)
            {
                preparedEntry.Stop();
                _held.Remove(preparedEntry.Name.Id);
            }
        }

        if (obsolete.Length > 0)
            _ = RunAsync(() => Delete(obsolete));
    }

    private bool Delete(PreparedEntry[] obsolete)
    {
        foreach (PreparedEntry preparedEntry in obsolete)
        {
            preparedEntry.TakeLoaded()?.Import.Store.Discard();
            try
            {
                files.Delete(preparedEntry.Name);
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
    private sealed class PreparedEntry(PreparedStateName name, bool checksHash, CancellationTokenSource stopping)
    {
        private PreparedState? _loaded;

        public PreparedStateName Name => name;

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
