using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.Tokens;

namespace Etcd.Server.Auth.Issuers;

/// <summary>
/// The last good keys of one source. They are also kept on disk, so that a member that restarts during an issuer's outage still accepts its
/// tokens. Thread-safe.
/// </summary>
internal sealed class SigningKeys
{
    private const int RsaBitsMin = 2048;

    // Limits the rate of fetches, because anybody can trigger one by sending a token with an unknown key ID.
    private static readonly TimeSpan IntervalMin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMinutes(5);

    private readonly KeySource _source;
    private readonly IssuerDependencies _dependencies;
    private readonly Action _changed;
    private readonly string _fileName;
    private readonly Lock _gate = new();
    private volatile SecurityKey[] _keys = [];
    private volatile string? _error;
    private string _text = "";
    private string _saved = "";
    private long? _begunAt;
    private bool _isQueued;

    public SigningKeys(KeySource source, IssuerDependencies dependencies, Action changed)
    {
        (_source, _dependencies, _changed) = (source, dependencies, changed);
        byte[] hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{source.Issuer}\n{source.KeysUrl}\n{source.KeysFile}"));
        _fileName = $"issuer-{Convert.ToHexStringLower(hash, 0, 16)}.jwks";
        try
        {
            string text = Encoding.UTF8.GetString(dependencies.Folder.Read(_fileName));
            if (WhitespaceChecksum.IsWrongAtEndOf(text))
                throw new FormatException("its checksum does not match");

            if (text.Length > 0)
                (_keys, _text, _saved) = (Parse(text), text, text);
        }
        catch (Exception e) when (e is IOException or FormatException)
        {
            IssuerLogMessages.KeyFileFailed(
                dependencies.Logger, source.Issuer, e is IOException ? e.Message : $"{dependencies.Folder.PathOf(_fileName)} is corrupt: {e.Message}");
        }
    }

    public IReadOnlyList<SecurityKey> Keys => _keys;

    /// <summary>Whether the last fetch has failed.</summary>
    public bool IsFailing => _error is not null;

    /// <summary>Why the last fetch has failed.</summary>
    public string? Error => _error;

    /// <summary>Completes when no fetch is running or queued. Never faults.</summary>
    public Task Fetched { get; private set; } = Task.CompletedTask;

    /// <summary>Completes after a fetch that begins after this call, and so has every key that was published before. Never faults.</summary>
    public Task RefreshAsync()
    {
        lock (_gate)
        {
            if (!_isQueued)
                (_isQueued, Fetched) = (true, FetchAfterAsync(Fetched));

            return Fetched;
        }
    }

    public void RefreshIfDue()
    {
        TimeSpan interval = IsFailing || _source.KeysFile is not null ? RetryInterval : RefreshInterval;
        if (Fetched.IsCompleted && TimeUntil(interval) <= TimeSpan.Zero)
            _ = RefreshAsync();
    }

    private TimeSpan TimeUntil(TimeSpan interval)
    {
        lock (_gate)
            return _begunAt is { } begun ? interval - _dependencies.Clock.GetElapsedTime(begun) : TimeSpan.Zero;
    }

    private async Task FetchAfterAsync(Task previous)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            if (TimeUntil(IntervalMin) is { Ticks: > 0 } wait)
                await Task.Delay(wait, _dependencies.Clock, _dependencies.Stopping);

            lock (_gate)
                (_isQueued, _begunAt) = (false, _dependencies.Clock.GetTimestamp());

            Take(await _source.ReadAsync(_dependencies.Stopping));
        }
        catch (Exception e)
        {
            string error = e.InnerException is AuthenticationException handshake ? handshake.Message : e.Message;
            _dependencies.Failures.Add();
            if (error != _error && !_dependencies.Stopping.IsCancellationRequested)
                IssuerLogMessages.KeysNotFetched(_dependencies.Logger, _source.Issuer, _keys.Length, error);

            _error = error;
        }
    }

    private void Take(string text)
    {
        text += WhitespaceChecksum.Of(text);
        bool isNew = text != _text;
        if (isNew)
        {
            (_keys, _text) = (Parse(text), text);
            _changed();
        }

        if (isNew || IsFailing)
            IssuerLogMessages.KeysFetched(_dependencies.Logger, _source.Issuer, _keys.Length);

        _error = null;
        try
        {
            if (text != _saved)
                _dependencies.Folder.Replace(_fileName, _fileName + ".tmp", Encoding.UTF8.GetBytes(text));

            _saved = text;
        }
        catch (IOException e)
        {
            IssuerLogMessages.KeyFileFailed(_dependencies.Logger, _source.Issuer, e.Message);
        }
    }

    private static SecurityKey[] Parse(string text)
    {
        SecurityKey[] keys;
        try
        {
            keys = [.. new JsonWebKeySet(text).GetSigningKeys().Where(static key => key is ECDsaSecurityKey or AsymmetricSecurityKey { KeySize: >= RsaBitsMin })];
        }
        catch (ArgumentException)
        {
            keys = [];
        }

        return keys is [] ? throw new FormatException($"expected a JSON Web Key Set with an EC key, or an RSA key of at least {RsaBitsMin} bits") : keys;
    }
}

/// <summary>The dependencies of <see cref="ExternalTokens"/>.</summary>
/// <param name="Folder">Holds the last good keys.</param>
/// <param name="Failures">Counts failures to fetch keys or to reload the issuers.</param>
/// <param name="Refusals">Counts refused tokens.</param>
/// <param name="Clock">The clock.</param>
/// <param name="Logger">The logger.</param>
/// <param name="Stopping">Canceled when the member stops.</param>
internal sealed record IssuerDependencies(DirectoryFiles Folder, StripedCounter Failures, StripedCounter Refusals, TimeProvider Clock, ILogger Logger, CancellationToken Stopping);
