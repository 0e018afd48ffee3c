using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;

namespace Etcd.Executable.Tests.Secrets;

/// <summary>Gives each secret a value that occurs nowhere else, and searches output for all of them. Thread-safe.</summary>
internal sealed class SecretMarkers
{
    private readonly ConcurrentDictionary<string, string> _markers = new();
    private readonly ConcurrentQueue<string> _leaks = new();

    /// <summary>Only letters and digits, which URL, JSON and HTML encoding leave as they are.</summary>
    public string this[string secret] =>
        _markers.GetOrAdd(secret, static name => "m" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)), 0, 12));

    /// <summary>The ways in which people put credentials into a URL.</summary>
    public string[] Urls =>
    [
        $"http://user:{this["URL"]}@127.0.0.1:1", $"http://{this["URL"]}@127.0.0.1:1", $"user:{this["URL"]}@127.0.0.1:1",
        $"http://127.0.0.1:1?signature={this["URL"]}", $"http://user:{this["URL"]},/{this["URL"]}@127.0.0.1:1",
    ];

    /// <summary>The right ways to pass a secret flag, and common mistakes.</summary>
    public string[][] Spellings(string flag)
    {
        string value = this[flag];
        return
        [
            [$"--{flag}={value}"], [$"--{flag}", value], [$"--{flag}=user:{value}"], [$"-{flag}={value}"], [$"---{flag}={value}"],
            [$"--{flag}x={value}"], [$"--{flag}x", value], [$"--{flag} {value}"], [$"--{flag}:{value}"], [$"{flag}={value}"],
            [$"--{flag}=", value], [$"--{flag}", "user", value], [$"--{flag}={value}", $"--{flag}={value}", "--unknown"],
        ];
    }

    /// <summary>Adds a secret that the product has made.</summary>
    public void Add(string secret, string value) => _markers[secret] = value;

    public void Search(string place, string text)
    {
        foreach ((string secret, string marker) in _markers)
        {
            int at = Encodings(marker).Max(form => text.IndexOf(form, StringComparison.OrdinalIgnoreCase));
            if (at >= 0)
                _leaks.Enqueue($"{secret} is in {place}: {text[Math.Max(0, at - 80)..Math.Min(text.Length, at + 40)].ReplaceLineEndings(" ")}");
        }
    }

    /// <summary>Searches a stream, and closes it.</summary>
    public string Search(string place, Stream content)
    {
        using var reader = new StreamReader(content, Encoding.Latin1, detectEncodingFromByteOrderMarks: false);
        string text = reader.ReadToEnd();
        Search(place, text);
        return text;
    }

    public void AssertNoLeak() => Assert.True(_leaks.IsEmpty, $"{_leaks.Count} leaks:\n{string.Join('\n', _leaks.Distinct().Take(40))}");

    private static IEnumerable<string> Encodings(string marker)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(marker);
        // Base64 depends on the offset within a group of three bytes.
        return [marker, Convert.ToHexString(bytes), .. Enumerable.Range(0, 3).Select(skip => Convert.ToBase64String(bytes, skip, (bytes.Length - 2) / 3 * 3))];
    }
}
