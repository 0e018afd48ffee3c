using System.Text.RegularExpressions;
using Xunit;

namespace Etcd.TestKit;

/// <summary>Reads the file that tools/notices writes beside a published program.</summary>
internal sealed partial class ThirdPartyNotices(string content)
{
    public const string FileName = "THIRD-PARTY-NOTICES.txt";

    // The list of packages, then text 1, text 2 and so on.
    private readonly string[] _parts = Separator.Split(content);

    [GeneratedRegex("^=+ Text [0-9]+ =+$", RegexOptions.Multiline)]
    private static partial Regex Separator { get; }

    /// <summary>Returns a package's entry and the texts that it refers to. Fails if the package is not listed.</summary>
    /// <param name="package">An ID, with or without a space and the version.</param>
    public string Of(string package)
    {
        string? entry = _parts[0].Split("\n\n").SingleOrDefault(block =>
            block.StartsWith(package + ' ', StringComparison.OrdinalIgnoreCase) || block.StartsWith(package + '\n', StringComparison.OrdinalIgnoreCase));
        Assert.True(entry is not null, $"The notices do not list {package}.");
        return entry + string.Concat(entry.Split("  Texts: ")[1].Split(',').Select(int.Parse).Select(number => _parts[number]));
    }
}
