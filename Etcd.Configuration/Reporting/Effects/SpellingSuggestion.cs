namespace Etcd.Configuration.Reporting;

/// <summary>Finds the name that a misspelt one was probably meant to be.</summary>
internal static class SpellingSuggestion
{
    /// <returns>Null if none is close.</returns>
    public static string? Of(string name, string[] known)
    {
        int limit = Math.Clamp(name.Length / 4, 1, 3);
        (string? nearest, int least) = (null, limit + 1);
        foreach (string other in known)
        {
            if (Math.Abs(other.Length - name.Length) > limit)
                continue;
            int distance = Distance(name, other, limit);
            bool isNearer = distance < least || (distance == least && string.CompareOrdinal(other, nearest) < 0);
            // A name that differs only in digits, such as the next item of a list, is not a misspelling.
            if (isNearer && !WithoutDigits(name).SequenceEqual(WithoutDigits(other)))
                (nearest, least) = (other, distance);
        }

        return nearest;
    }

    private static IEnumerable<char> WithoutDigits(string name) => name.Where(static c => !char.IsAsciiDigit(c));

    /// <summary>
    /// The edit distance: the number of inserted, deleted, replaced and swapped characters. It is not exact above the limit.
    /// </summary>
    private static int Distance(ReadOnlySpan<char> a, ReadOnlySpan<char> b, int limit)
    {
        while (!a.IsEmpty && !b.IsEmpty && IsSame(a[0], b[0]))
        {
            a = a[1..];
            b = b[1..];
        }

        if (a.IsEmpty || b.IsEmpty)
            return a.Length + b.Length;
        if (limit == 0)
            return 1;
        int step = a.Length > 1 && b.Length > 1 && IsSame(a[0], b[1]) && IsSame(a[1], b[0]) ? 2 : 1;
        return 1 + Math.Min(Distance(a[step..], b[step..], limit - 1), Math.Min(Distance(a[1..], b, limit - 1), Distance(a, b[1..], limit - 1)));
    }

    private static bool IsSame(char a, char b) => char.ToUpperInvariant(a) == char.ToUpperInvariant(b);
}
