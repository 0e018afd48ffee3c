using Etcd.Client;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Diagnostics;

/// <summary>
/// The provider's log messages. They never contain values. Event ids: 1-19 loads and watches, 20-39 the last known good file,
/// 40-49 status reports, 50-59 warnings about settings that may not mean what their author expects. An ordinary failure is one
/// line; its stack trace is logged at the level Debug.
/// </summary>
internal static partial class ConfigurationLog
{
    [LoggerMessage(2, LogLevel.Warning, "The configuration could not be loaded from etcd; "
        + "still using {Count} settings ({Origin}, revision {Revision}): {Reason}")]
    public static partial void LoadFailed(ILogger log, int count, EtcdConfigurationOrigin origin, long revision, string reason);

    [LoggerMessage(3, LogLevel.Warning, "The watch of the configuration failed; keeping the current settings and retrying: {Reason}")]
    public static partial void WatchFailed(ILogger log, string reason);

    [LoggerMessage(4, LogLevel.Information, "History up to revision {CompactRevision} is compacted; reading the configuration again.")]
    public static partial void Compacted(ILogger log, long? compactRevision);

    [LoggerMessage(5, LogLevel.Warning, "The keys {Used} and {Unused} both set {Name}; using the newer one.")]
    public static partial void SameSetting(ILogger log, string name, EtcdKey used, EtcdKey unused);

    [LoggerMessage(6, LogLevel.Error, "The application failed to handle a change of its configuration.")]
    public static partial void ListenerFailed(ILogger log, Exception error);

    [LoggerMessage(7, LogLevel.Warning, "The data of etcd was replaced. "
        + "Reading the configuration again, and keeping the current settings until all of them exist.")]
    public static partial void StoreReplaced(ILogger log, Exception replacement);

    [LoggerMessage(8, LogLevel.Warning, "Switched to the configuration in the new data, at revision {Revision}.")]
    public static partial void ReplacementUsed(ILogger log, long revision);

    [LoggerMessage(9, LogLevel.Information, "The configuration is read from etcd again.")]
    public static partial void WatchResumed(ILogger log);

    [LoggerMessage(10, LogLevel.Debug, "A load of the configuration failed.")]
    public static partial void LoadAttemptFailed(ILogger log, Exception error);

    [LoggerMessage(11, LogLevel.Debug, "An attempt to watch the configuration failed; the next one follows in {Pause}.")]
    public static partial void WatchAttemptFailed(ILogger log, Exception error, TimeSpan pause);

    [LoggerMessage(12, LogLevel.Warning, "There is no key in etcd for {Keys}, but there are keys for {Other}. Check the name.")]
    public static partial void OtherSpelling(ILogger log, string keys, string other);

    [LoggerMessage(13, LogLevel.Warning,
        "The key '{Key}' looks like a settings file, but its content ends up under '{Name}', where the application is unlikely to look. "
        + "Import the file with 'etcdctl config import', or select the key with AddKey(key, EtcdValueFormat.ByExtension).")]
    public static partial void MisplacedFile(ILogger log, string key, string name);

    [LoggerMessage(14, LogLevel.Error,
        "The application's options fail with the settings now in use: {Reason} "
        + "builder.AddEtcdConfiguration validates revisions before they are applied.")]
    public static partial void OptionsFailed(ILogger log, string reason);

    [LoggerMessage(15, LogLevel.Warning, "The key '{Key}' is not a valid feature flag: {Rule}.")]
    public static partial void InvalidFlag(ILogger log, string key, string rule);

    [LoggerMessage(16, LogLevel.Error, "{What} of the application has not returned for {Time}. "
        + "No further change of the configuration is applied until it does.")]
    public static partial void Blocked(ILogger log, string what, TimeSpan time);

    [LoggerMessage(18, LogLevel.Warning, "Starting with invalid settings, since no valid ones were found: {Reason}")]
    public static partial void StartsInSpiteOf(ILogger log, string reason);

    [LoggerMessage(19, LogLevel.Warning, "A parser failed to refresh a value; keeping the earlier one and retrying: {Reason}")]
    public static partial void RefreshFailed(ILogger log, string reason);

    [LoggerMessage(20, LogLevel.Warning, "The last known good settings could not be written to {Path}.")]
    public static partial void FileNotWritten(ILogger log, Exception error, string path);

    [LoggerMessage(21, LogLevel.Warning, "The last known good settings could not be read from {Path}.")]
    public static partial void FileNotRead(ILogger log, Exception error, string path);

    [LoggerMessage(22, LogLevel.Warning, "The last known good settings in {Path} are for other keys; ignoring them.")]
    public static partial void FileOfOtherKeys(ILogger log, string path);

    [LoggerMessage(24, LogLevel.Warning, "The last known good settings cannot be parsed: {Reason} With SaveParsedValues, they need no parser; "
        + "sealed values always need their key.")]
    public static partial void FileNotParsed(ILogger log, string reason);

    [LoggerMessage(39, LogLevel.Warning, "No connection string for etcd is set, so the optional settings in {Keys} are not loaded.")]
    public static partial void NoConnection(ILogger log, string keys);

    [LoggerMessage(40, LogLevel.Warning, "The status of this instance could not be written to '{Key}'; retrying: {Reason}")]
    public static partial void ReportFailed(ILogger log, string key, string reason);

    [LoggerMessage(50, LogLevel.Warning,
        "The list '{Name}' has {Count} items in etcd, but the application also gets further ones from {Source}, because .NET merges lists by index. "
        + "To replace the list, import it with 'etcdctl config import'.")]
    public static partial void ListShowsThrough(ILogger log, string name, int count, string source);

    [LoggerMessage(51, LogLevel.Warning,
        "'{Name}' in etcd overrides the environment variable, which an Aspire AppHost or the deployment has set. "
        + "To let variables win, call Configuration.AddEnvironmentVariables() after adding etcd.")]
    public static partial void OverridesConnectionString(ILogger log, string name);

    [LoggerMessage(52, LogLevel.Warning, "A YAML tag in the key '{Key}' is ignored, and its value is read literally: {Reason}")]
    public static partial void TagIgnored(ILogger log, string key, string reason);

    [LoggerMessage(60, LogLevel.Information, "Using the candidate of rollout {Rollout} for {Keys}.")]
    public static partial void CandidateUsed(ILogger log, string rollout, string keys);

    [LoggerMessage(61, LogLevel.Information, "The candidate of rollout {Rollout} has ended; using the stored settings of revision {Revision}.")]
    public static partial void CandidateEnded(ILogger log, string rollout, long revision);

    [LoggerMessage(62, LogLevel.Warning, "Refused the candidate of rollout {Rollout}: {Reason}")]
    public static partial void CandidateRefused(ILogger log, string rollout, string reason);

    [LoggerMessage(63, LogLevel.Information, "This instance cannot take part in gradual rollouts: {Reason}.")]
    public static partial void NoRollouts(ILogger log, string reason);

    [LoggerMessage(64, LogLevel.Warning, "{What} of the application has not returned for {Time} during a check. Changes are still applied.")]
    public static partial void CheckHangs(ILogger log, string what, TimeSpan time);

    [LoggerMessage(65, LogLevel.Information, "The last known good file is saved without validation. "
        + "To validate the settings, use builder.AddEtcdConfiguration.")]
    public static partial void SavesUnvalidated(ILogger log);

    [LoggerMessage(66, LogLevel.Warning, "This instance started with the candidate of rollout {Rollout}, which was not committed. Restart it.")]
    public static partial void StartAbandoned(ILogger log, string rollout);

    [LoggerMessage(80, LogLevel.Warning, "The private keys for sealed values stay as they were, but a restart may fail: {Reason}")]
    public static partial void KeysNotRead(ILogger log, string reason);

    [LoggerMessage(81, LogLevel.Warning, "The private key {KeyId} was removed, but sealed values in use need it. "
        + "Put it back, or a restart will fail.")]
    public static partial void UsedKeyRemoved(ILogger log, string keyId);
}

/// <summary>
/// The only message of a normal start. It has its own class because a class initializes all of its messages together, which
/// would slow the start.
/// </summary>
internal static partial class LoadLog
{
    [LoggerMessage(1, LogLevel.Information, "Loaded the configuration at revision {Revision}, with {Count} settings from {Keys}.")]
    public static partial void Loaded(ILogger log, long revision, int count, string keys);
}
