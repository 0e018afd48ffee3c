using System.Text.Json;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Server.Io.Os;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Files;

/// <summary>
/// The file with the last known good settings. It is replaced atomically, so a crash leaves either the old or the new one. Only its owner can read
/// it, since settings may be secrets. Reads and writes never throw; a file that is damaged or belongs to other keys is ignored.
/// <para>Format: <c>{"format":1,"selection":"...","revision":42,"savedAt":"2026-...","settings":{"Color":"blue","None":null}}</c>.</para>
/// </summary>
internal sealed class LastKnownGoodFile(string path, string selection, TimeProvider clock, ILogger log)
{
    private const int Format = 1;

    private readonly string _path = Path.GetFullPath(path);

    // What this provider saved last, and what the file held before its first save.
    private SettingsSnapshot? _saved;
    private SettingsSnapshot? _original;

    public bool HasSaved => _saved is not null;

    public bool Holds(SettingsSnapshot settings) => settings == _saved;

    public void Save(SettingsSnapshot settings)
    {
        (_original, _saved) = (ReadOriginal(), settings);
        Write(settings.Revision, settings.Values);
    }

    /// <summary>Reads what the file held before this provider saved anything.</summary>
    public SettingsSnapshot? ReadOriginal() => HasSaved ? _original : Read();

    /// <summary>Undoes all of this provider's saves.</summary>
    public void RestoreOriginal()
    {
        if (!HasSaved)
            return;
        _saved = null;
        if (_original is null)
            TryDelete(_path);
        else
            Write(_original.Revision, _original.Values);
    }

    private void Write(long revision, IDictionary<string, string?> settings)
    {
        string temporary = $"{_path}.{Guid.NewGuid():N}.tmp";
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_path)!);
            WriteTo(temporary, revision, settings);
            Replace(temporary);
            DiskSync.SyncParentDirectory(_path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // JSON cannot hold text that is not valid Unicode; the writer then throws an ArgumentException.
            ConfigurationLog.FileNotWritten(log, e, _path);
            TryDelete(temporary);
        }
    }

    /// <summary>Reads the settings; returns null if there is no usable file.</summary>
    public SettingsSnapshot? Read()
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

    private void WriteTo(string file, long revision, IDictionary<string, string?> settings)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        using var stream = new FileStream(file, options);
        using (var writer = new Utf8JsonWriter(stream))
        {
            writer.WriteStartObject();
            writer.WriteNumber("format", Format);
            writer.WriteString("selection", selection);
            writer.WriteNumber("revision", revision);
            writer.WriteString("savedAt", clock.GetUtcNow());
            writer.WriteStartObject("settings");
            foreach ((string name, string? value) in settings)
                writer.WriteString(name, value);
            writer.WriteEndObject();
            writer.WriteEndObject();
        }

        // Flush before the rename: a durable name must not point to content that is not.
        DiskSync.SyncFile(stream);
    }

    private SettingsSnapshot? Parse(byte[] content)
    {
        using var document = JsonDocument.Parse(content);
        JsonElement root = document.RootElement;
        if (root.GetProperty("format").GetInt32() != Format || root.GetProperty("selection").GetString() != selection)
        {
            ConfigurationLog.FileOfOtherKeys(log, _path);
            return null;
        }

        var settings = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (JsonProperty setting in root.GetProperty("settings").EnumerateObject())
            settings[setting.Name] = setting.Value.GetString();
        return new SettingsSnapshot(EtcdConfigurationOrigin.LastKnownGoodFile, root.GetProperty("revision").GetInt64(), settings);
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
