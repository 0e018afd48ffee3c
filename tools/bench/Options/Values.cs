using System.CommandLine;
using System.Globalization;
using System.Text.Json;

namespace Etcd.Bench.Options;

/// <summary>Parsers for option values. An error message says what is expected.</summary>
internal static class Values
{
    private delegate bool Reader<T>(string text, out T value);

    public static Option<int> Whole(string name, string description, int? fallback, int min = 1, int max = int.MaxValue) => Make(
        name, description, "N", fallback is { } value ? () => value : null,
        (string text, out int number) =>
            int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number) && number >= min && number <= max,
        max == int.MaxValue ? $"a whole number of at least {min} is needed" : $"a whole number from {min} to {max} is needed");

    public static Option<double> Number(string name, string description, double? fallback, double min) => Make(
        name, description, "N", fallback is { } value ? () => value : null,
        (string text, out double number) =>
            double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out number) && double.IsFinite(number) && number >= min,
        FormattableString.Invariant($"a number of at least {min} is needed"));

    public static Option<int[]> Counts(string name, string description, params int[] fallback) =>
        Wholes(name, description, fallback, 1, "numbers above 0 are needed, with commas between");

    public static Option<int[]> RoundTrips(params int[] fallback) =>
        Wholes("--round-trips", "round-trip times between members, in milliseconds", fallback, 0, "whole numbers are needed, with commas between");

    /// <summary>An option for some of the names, comma-separated; all of them by default.</summary>
    public static Option<string[]> Names(string name, string description, params string[] all) => Make(
        name, description, "LIST", () => all,
        (string text, out string[] names) =>
        {
            names = Split(text);
            return names.Length > 0 && names.All(all.Contains);
        },
        $"some of {string.Join(", ", all)} are needed, with commas between");

    public static Option<T> Choice<T>(string name, string description, T fallback)
        where T : struct, Enum
    {
        string[] all = [.. Enum.GetValues<T>().Select(NameOf)];
        return Make(
            name, description, string.Join('|', all), () => fallback,
            (string text, out T value) =>
            {
                int index = Array.IndexOf(all, text.ToLowerInvariant());
                value = index < 0 ? default : Enum.GetValues<T>()[index];
                return index >= 0;
            },
            $"it is one of {string.Join(", ", all)}");
    }

    /// <summary>The name of an enum's value on the command line: TxnPut is "txn-put".</summary>
    public static string NameOf<T>(T value)
        where T : struct, Enum => JsonNamingPolicy.KebabCaseLower.ConvertName(value.ToString());

    private static Option<int[]> Wholes(string name, string description, int[] fallback, int min, string needed) => Make(
        name, description, "N,N", () => fallback,
        (string text, out int[] numbers) =>
        {
            numbers = [.. Split(text).Select(part => int.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : -1)];
            return numbers.Length > 0 && numbers.All(number => number >= min);
        },
        needed);

    private static Option<T> Make<T>(string name, string description, string valueName, Func<T>? fallback, Reader<T> read, string needed) => new(name)
    {
        Description = description,
        HelpName = valueName,
        DefaultValueFactory = fallback is null ? null! : _ => fallback(),
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            if (!read(text, out T value))
                result.AddError($"{name} {text}: {needed}");
            return value;
        },
    };

    private static string[] Split(string text) => text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
}
