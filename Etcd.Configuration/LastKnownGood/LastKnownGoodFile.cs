using System.Text.Json;
using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;
using Etcd.Server.Io.Os;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.LastKnownGood;

/// <summary>
/// The file with the last known good settings. It is replaced atomically, so a crash leaves either the old or the new one. Only
/// its owner can read it, since settings may be secrets. Reads and writes never throw; a file that is corrupt or belongs to
/// other keys is ignored.
/// </summary>
/// <param name="path">The file.</param>
/// <param name="selection">Describes the selected keys.</param>
/// <param name="savesKeys">Whether to save what etcd holds instead of the settings; see <see cref="SavedSettings"/>.</param>
/// <param name="clock">The clock.</param>
/// <param name="log">The log.</param>
internal sealed class LastKnownGoodFile(string path, string selection, bool savesKeys, TimeProvider clock, ILogger log)
{
    private readonly string _path = Path.GetFullPath(path);

    private SettingsSnapshot? _saved;

    /// <summary>Why the latest write has failed; null if it has not.</summary>
    public string? Failure { get; private set; }

    /// <summary>
    /// Whether the file already has these settings. A re-encrypted value counts as a change although the settings are equal,
    /// because the old ciphertext may no longer be readable.
    /// </summary>
    public bool Holds(SettingsSnapshot settings) => _saved is not null && Failure is null && settings.Values == _saved.Values
        && (!savesKeys || KeysOf(settings).SequenceEqual(KeysOf(_saved)))
        && settings.Encoded.SequenceEqual(_saved.Encoded);

    public void Save(SettingsSnapshot settings)
    {
        _saved = settings;
        var values = new Dictionary<string, string?>(settings.Values, StringComparer.OrdinalIgnoreCase);
        foreach ((string name, string text) in settings.Encoded)
            values[name] = text;
        SavedSettings content = savesKeys ? new(settings.View!.Revision, null, [.. KeysOf(settings)]) : new(settings.Revision, values, null);
        Write(content with { HasSealed = settings.Encoded.Count > 0 });
    }

    private static IEnumerable<EtcdKeyValue> KeysOf(SettingsSnapshot settings) =>
        settings.View!.Items.Where(static item => !BookkeepingKeys.Contains(item.Key));

    private void Write(SavedSettings content)
    {
        string temporary = $"{_path}.{Guid.NewGuid():N}.tmp";
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_path)!);
            WriteTo(temporary, content);
            Replace(temporary);
            DiskSync.SyncParentDirectory(_path);
            Failure = null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // JSON cannot hold text that is not valid Unicode; the writer then throws an ArgumentException.
            ConfigurationLog.FileNotWritten(log, e, _path);
            Failure = $"the last known good file '{_path}' cannot be written ({e.GetType().Name})";
            TryDelete(temporary);
        }
    }

    /// <summary>Reads the settings; returns null if there is no usable file.</summary>
    public SavedSettings? Read()
    {
        try
        {
            return Parse(File.ReadAllBytes(_path));
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException or FormatException
            or KeyNotFoundException or InvalidOperationException)
        {
            ConfigurationLog.FileNotRead(log, e, _path);
            return null;
        }
    }

    // Windows refuses to replace a file that another instance or a virus scanner is reading.
    private void Replace(string temporary)
    {
        for (int retries = OperatingSystem.IsWindows() ? 20 : 0; ; retries--)
        {
            try
            {
                File.Move(temporary, _path, overwrite: true);
                return;
            }
            catch (Exception e) when (retries > 0 && e is IOException or UnauthorizedAccessException)
            {
                Thread.Sleep(25);
            }
        }
    }

    private void WriteTo(string file, SavedSettings content)
    {
        using FileStream stream = PrivateFile.Create(file);
        using (var writer = new Utf8JsonWriter(stream))
        {
            writer.WriteStartObject();
            writer.WriteNumber("format", content.Format);
            writer.WriteString("selection", selection);
            writer.WriteNumber("revision", content.Revision);
            writer.WriteString("savedAt", clock.GetUtcNow());
            content.WriteContent(writer);
            writer.WriteEndObject();
        }

        // Flush before the rename: a durable name must not point to content that is not.
        DiskSync.SyncFile(stream);
    }

    private SavedSettings? Parse(byte[] content)
    {
        using var document = JsonDocument.Parse(content);
        JsonElement root = document.RootElement;
        if (root.GetProperty("selection").GetString() == selection && SavedSettings.Read(root) is { } saved)
            return saved;
        ConfigurationLog.FileOfOtherKeys(log, _path);
        return null;
    }

    private static void TryDelete(string file)
    {
        try
        {
            File.Delete(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The original failure is already reported.
        }
    }
}
