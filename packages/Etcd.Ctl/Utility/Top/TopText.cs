using System.Globalization;
using Etcd.Client;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Diagnosis.Rules;
using Etcd.Ctl.Diagnosis.Survey;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Utility.Top;

/// <summary>The text output of <c>etcdctl top</c>.</summary>
internal static class TopText
{
    /// <summary>The label for all keys that have no line of their own.</summary>
    private const string Rest = "(all others)";

    private const int CallersMax = 10;

    /// <summary>The prefixes that fill the store.</summary>
    public static IEnumerable<string> OfStore(StoreSurvey survey)
    {
        string about = survey.IsExact ? "" : "about ";
        yield return $"{Number(survey.Total.Count)} keys, {about}{GoText.Size((ulong)survey.Total.Bytes)}, "
            + $"at revision {GoText.Number(survey.Revision)}";
        if (survey.Total.Count == 0)
            yield break;

        yield return "";
        yield return Row("SIZE", "SHARE", "KEYS", "PREFIX");
        foreach ((EtcdKey prefix, Weight weight) in survey.Prefixes)
            yield return Row(GoText.Size((ulong)weight.Bytes), Share(weight, survey.Total), Number(weight.Count), Name(prefix));
    }

    /// <summary>The prefixes that are written most.</summary>
    /// <param name="writes">The writes.</param>
    /// <param name="title">The heading.</param>
    /// <param name="time">The period of the writes; null to show their count instead of their rate.</param>
    public static IEnumerable<string> OfWrites(PrefixTree writes, string title, TimeSpan? time)
    {
        yield return $"{Number(writes.Total.Count)} writes, {GoText.Size((ulong)writes.Total.Bytes)}, {title}";
        if (writes.Total.Count == 0)
            yield break;

        yield return "";
        yield return Row("SIZE", "SHARE", time is null ? "WRITES" : "WRITES/S", "PREFIX");
        foreach ((EtcdKey prefix, Weight weight) in writes.Heaviest())
        {
            string count = time is { } seconds
                ? (weight.Count / seconds.TotalSeconds).ToString("N1", CultureInfo.InvariantCulture)
                : Number(weight.Count);
            yield return Row(GoText.Size((ulong)weight.Bytes), Share(weight, writes.Total), count, Name(prefix));
        }
    }

    /// <summary>The heaviest callers, after an empty line; nothing if the members do not count them.</summary>
    public static IEnumerable<string> OfCallers(CallerSurvey survey)
    {
        if (survey.Members > 0)
        {
            string state = (survey.IsSaturated ? ", saturated" : "") + (survey.IsReserveInUse ? ", only small leased writes fit" : "");
            yield return "";
            yield return $"callers of {survey.Members} {(survey.Members == 1 ? "member" : "members")}{state}";
            yield return "";
            foreach (string line in CallerText.Table(survey.Callers.Take(CallersMax)))
                yield return line;
        }

        if (survey.Failure is { } failure)
        {
            yield return "";
            yield return $"callers are missing: {failure}";
        }
    }

    private static string Row(string size, string share, string count, string prefix) => $"{size,9} {share,6} {count,12}  {prefix}";

    private static string Share(Weight part, Weight whole) => string.Create(CultureInfo.InvariantCulture, $"{100.0 * part.Amount / whole.Amount:0}%");

    private static string Number(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    private static string Name(EtcdKey prefix) => prefix.IsEmpty ? Rest : KeyText.Of(prefix);
}
