using System.Security.Cryptography;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Formats;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Sealing;

/// <summary>A provider's private keys. Thread-safe: it makes one call at a time to the application's <see cref="RSA"/> objects.</summary>
internal sealed class KeyRing
{
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(2);

    private readonly EtcdConfigurationSource _source;
    private readonly ILogger _log;
    private readonly Lock _local = new();
    private readonly Key[] _given;
    private volatile Key[] _inFile = [], _provided = [];
    private string? _fileText, _fileProblem, _providerProblem;

    /// <exception cref="EtcdConfigurationException">The source's key or key file is unusable.</exception>
    public KeyRing(EtcdConfigurationSource source, ILogger log)
    {
        (_source, _log) = (source, log);
        _given = string.IsNullOrEmpty(source.PrivateKey) ? [] : Parse(source.PrivateKey, nameof(source.PrivateKey));
        ReadFile();
    }

    public string[] Ids => [.. All.Select(static key => key.Id).Distinct()];

    /// <summary>The keys that are kept from a file that has become unusable; null while it is usable.</summary>
    public string[]? LostIds => _fileProblem is null ? null : [.. _inFile.Select(static key => key.Id)];

    /// <summary>Why the file or the provider failed when last read; null if neither did.</summary>
    public string? Problem => $"{_fileProblem} {_providerProblem}".Trim() is [_, ..] problem ? problem : null;

    public bool CanChange => !string.IsNullOrEmpty(_source.PrivateKeyFile) || _source.PrivateKeyProvider is not null;

    private IEnumerable<Key> All => _given.Concat(_inFile).Concat(_provided);

    private SemaphoreSlim Turn { get; } = new(1, 1);

    /// <summary>Why a start with the present keys would fail; null if no reason is known.</summary>
    public string? DescribeLoss(string[] usedIds) =>
        _fileProblem ?? (usedIds.Except(Ids).FirstOrDefault() is { } id ? $"The private key {id} was removed, but sealed values in use need it." : null);

    public async Task FollowAsync(Func<string[]> usedIds, Action onChange, CancellationToken cancellation)
    {
        string[] missing = [];
        for (string?[] known = []; ; await Task.Delay(RefreshInterval, _source.TimeProvider, cancellation).ConfigureAwait(false))
        {
            await RefreshAsync(cancellation).ConfigureAwait(false);
            (string?[] before, known) = (known, [.. Ids, .. LostIds ?? [], Problem]);
            if (!known.SequenceEqual(before))
                onChange();
            (string[] logged, missing) = (missing, usedIds().Except(Ids).ToArray());
            foreach (string id in missing.Except(logged))
                ConfigurationLog.UsedKeyRemoved(_log, id);
        }
    }

    /// <summary>Reads the keys again. A source that fails keeps its last good ones, and does not affect the other.</summary>
    public async Task RefreshAsync(CancellationToken cancellation)
    {
        RefreshFile();
        if (_source.PrivateKeyProvider is not { } provide)
            return;
        try
        {
            // Each RSA object's ID is computed only once, because that may call a vault.
            await RunExclusivelyAsync(() => _provided = [.. provide().Select(key => _provided.FirstOrDefault(known => known.Rsa == key) ?? new(key))], cancellation).ConfigureAwait(false);
            _providerProblem = null;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            Note(ref _providerProblem, $"PrivateKeyProvider failed with {FailureCause.Of(e)}.");
        }
    }

    /// <exception cref="FormatException">The value is corrupt.</exception>
    /// <exception cref="EtcdConfigurationException">The value's key is missing or has failed, which may be temporary.</exception>
    public async Task<string> OpenAsync(SealedValue value, CancellationToken cancellation)
    {
        if (Find() is null)
            RefreshFile();
        if (Find() is null)
            await RefreshAsync(cancellation).ConfigureAwait(false);
        Key key = Find() ?? throw new EtcdConfigurationException(value.DescribeMissingKey(Ids, Problem));
        if (key.IsLocal)
        {
            lock (_local)
                return value.Open(key.Rsa);
        }

        try
        {
            return await RunExclusivelyAsync(() => value.Open(key.Rsa), cancellation).ConfigureAwait(false);
        }
        catch (FormatException e)
        {
            // A hardware module reports its outage with the same exception as a bad padding.
            throw new EtcdConfigurationException($"{e.Message}, or the key {value.KeyId} cannot decrypt");
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            throw new EtcdConfigurationException($"the key {value.KeyId} failed with {FailureCause.Of(e)}");
        }

        Key? Find() => All.FirstOrDefault(known => known.Id == value.KeyId);
    }

    private static Key[] Parse(string text, string origin) => [.. PemKeys.Parse(text, "PRIVATE", origin).Select(static key => new Key(key, IsLocal: true))];

    // One call at a time, so that an unresponsive vault blocks only one thread, however often a load is retried.
    private async Task<T> RunExclusivelyAsync<T>(Func<T> call, CancellationToken cancellation)
    {
        if (!await Turn.WaitAsync(_source.LoadTimeout, cancellation).ConfigureAwait(false))
            throw new TimeoutException();
        return await Task.Run(Call, CancellationToken.None).WaitAsync(_source.LoadTimeout, _source.TimeProvider.ForRetries, cancellation).ConfigureAwait(false);

        T Call()
        {
            try
            {
                return call();
            }
            finally
            {
                Turn.Release();
            }
        }
    }

    private void RefreshFile()
    {
        try
        {
            lock (_local)
                ReadFile();
            _fileProblem = null;
        }
        catch (EtcdConfigurationException e)
        {
            Note(ref _fileProblem, e.Message);
        }
    }

    private void ReadFile()
    {
        if (_source.PrivateKeyFile is { Length: > 0 } path && PemKeys.ReadFile(path) is var text && text != _fileText)
            (_inFile, _fileText) = (Parse(text, $"'{path}'"), text);
    }

    private void Note(ref string? last, string problem)
    {
        if (Interlocked.Exchange(ref last, problem) != problem)
            ConfigurationLog.KeysNotRead(_log, problem);
    }

    private sealed record Key(RSA Rsa, bool IsLocal = false)
    {
        public string Id { get; } = PemKeys.IdOf(Rsa);
    }
}
