using System.Security.Cryptography;
using System.Text;
using Etcd.Client;
using Etcd.Server.Primitives;

namespace Etcd.Configuration.Formats;

/// <summary>Converts between stored values, the text that providers read from them, and the text that the history keeps.</summary>
internal static class SettingText
{
    public const string Unknown = Placeholder + "older than the history)";

    // The two placeholders must differ, because readers of the history drop a change between equal values.
    public const string PurgedOld = Placeholder + "old, purged)";
    public const string PurgedNew = Placeholder + "new, purged)";

    private const string Placeholder = "(not recorded: ";

    // Two values of this size fit into a default request of 1.5 MiB, even if JSON escapes every byte as six.
    private const int RecordedBytesMax = 96 * 1024;

    /// <summary>The text that a provider reads; null if the value is binary.</summary>
    public static string? Decode(EtcdValue value) => TextInput.Decode(value.Span) is { } text ? WithoutLineEnd(text) : null;

    /// <summary>Removes one final line end. Editors and <c>echo</c> add it, and .NET's provider for one file per value removes it too.</summary>
    public static string WithoutLineEnd(string text) => text is [.., '\r', '\n'] ? text[..^2] : text is [.., '\n'] ? text[..^1] : text;

    /// <summary>Providers strip one byte order mark and one line end, so a text that has either gets a second one.</summary>
    public static EtcdValue Encode(string text) => (text.StartsWith('\uFEFF') ? "\uFEFF" : "") + text + (text.EndsWith('\n') ? "\n" : "");

    /// <summary>The text, or a placeholder that identifies a binary value.</summary>
    public static string Describe(EtcdValue value) => Decode(value) ?? PlaceholderOf(value);

    /// <summary>The text, or a placeholder that identifies a very long one.</summary>
    public static string? ForHistory(string? text) =>
        text is not null && Encoding.UTF8.GetByteCount(text) > RecordedBytesMax ? PlaceholderOf(text) : text;

    public static bool IsPlaceholder(string? text) => text?.StartsWith(Placeholder, StringComparison.Ordinal) == true;

    public static string Hash(EtcdValue value) => Convert.ToHexStringLower(SHA256.HashData(value.Span), 0, 8);

    private static string PlaceholderOf(EtcdValue value) => $"{Placeholder}{value.Length} bytes, hash {Hash(value)})";
}
