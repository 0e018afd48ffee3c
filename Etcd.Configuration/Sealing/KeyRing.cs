using System.Security.Cryptography;
using Etcd.Configuration.Diagnostics;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Sealing;

/// <summary>A provider's private keys. Thread-safe: it makes one call at a time to the application's <see cref="RSA"/> objects.</summary>
internal sealed class KeyRing
{
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(2);

    private readonly EtcdConfigurationSource _source;
    private readonly ILogger _log;
    private readonly List<RSA> _given;
    private (string? Text, List<RSA> Keys) _file = (null, []);
    private RSA[] _provided = [];
    private volatile Dictionary<string, RSA> _keys = [];
    private volatile string? _problem;

    /// <exception cref="EtcdConfigurationException">The source's key or key file is unusable.</exception>
    public KeyRing(EtcdConfigurationSource source, ILogger log)
    {
        (_source, _log) = (source, log);
        _given = string.IsNullOrEmpty(source.PrivateKey) ? [] : PemKeys.Parse(source.PrivateKey, "PRIVATE", nameof(source.PrivateKey));
        ReadFile();
        Index();
    }

    public string[] Ids => [.. _keys.Keys];

    public bool CanChange => !string.IsNullOrEmpty(_source.PrivateKeyFile) || _source.PrivateKeyProvider is not null;

    private SemaphoreSlim Turn { get; } = new(1, 1);

    public async Task FollowAsync(Action onChange, CancellationToken cancellation)
    {
        for (string[] known = []; ; await Task.Delay(RefreshInterval, _source.TimeProvider, cancellation).ConfigureAwait(false))
        {
            await RefreshAsync(cancellation).ConfigureAwait(false);
            (string[] before, known) = (known, Ids);
            if (!known.SequenceEqual(before))
                onChange();
        }
    }

    /// <summary>Reads the keys again. A failure keeps the last good ones.</summary>
    public async Task RefreshAsync(CancellationToken cancellation)
    {
        try
        {
            await InTurnAsync(Refresh, cancellation).ConfigureAwait(false);
            _problem = null;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            string problem = e is EtcdConfigurationException ? e.Message : $"Reading the private keys failed with {e.GetType()}.";
            if (problem != _problem)
                ConfigurationLog.KeysNotRead(_log, _problem = problem);
        }
    }

    /// <exception cref="FormatException">The value is corrupt.</exception>
    /// <exception cref="EtcdConfigurationException">Its key is missing or has failed, which may pass.</exception>
    public async Task<string> OpenAsync(SealedValue value, CancellationToken cancellation)
    {
        if (!_keys.ContainsKey(value.KeyId))
            await RefreshAsync(cancellation).ConfigureAwait(false);
        RSA key = _keys.GetValueOrDefault(value.KeyId)
            ?? throw new EtcdConfigurationException($"{value.DescribeMissingKey(Ids)}. {_problem}".TrimEnd(' ', '.'));
        try
        {
            return await InTurnAsync(() => value.Open(key), cancellation).ConfigureAwait(false);
        }
        catch (FormatException e) when (_provided.Contains(key))
        {
            // A hardware module reports its outage with the same exception as a bad padding.
            throw new EtcdConfigurationException($"{e.Message}, or the key {value.KeyId} cannot decrypt");
        }
        catch (Exception e) when (e is not FormatException && !cancellation.IsCancellationRequested)
        {
            throw new EtcdConfigurationException($"the key {value.KeyId} failed with {e.GetType()}");
        }
    }

    // A silent vault holds one thread, however often a load is retried.
    private async Task<T> InTurnAsync<T>(Func<T> call, CancellationToken cancellation)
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

    private int Refresh()
    {
        ReadFile();
        _provided = [.. _source.PrivateKeyProvider?.Invoke() ?? []];
        Index();
        return _keys.Count;
    }

    private void ReadFile()
    {
        if (_source.PrivateKeyFile is { Length: > 0 } path && PemKeys.ReadFile(path) is var text && text != _file.Text)
            _file = (text, PemKeys.Parse(text, "PRIVATE", $"'{path}'"));
    }

    // An object is asked for its ID once, because that may call a vault.
    private void Index() => _keys = _given.Concat(_file.Keys).Concat(_provided)
        .Select(key => (Id: _keys.FirstOrDefault(known => known.Value == key).Key ?? PemKeys.IdOf(key), Key: key))
        .DistinctBy(static pair => pair.Id).ToDictionary();
}
