namespace Etcd.Ctl.Diagnosis.Rules;

/// <summary>A problem that the diagnosis found, and how to fix it.</summary>
/// <param name="Code">A stable name for scripts.</param>
/// <param name="IsError">Whether calls fail or one more failure stops the cluster. Otherwise it is a warning.</param>
/// <param name="Summary">Describes the problem. It never contains values or secrets.</param>
/// <param name="Steps">What to do, in order.</param>
internal sealed record Finding(string Code, bool IsError, string Summary, IReadOnlyList<Step> Steps)
{
    /// <summary>Text from an application. It may quote a setting, so it stays out of bundles.</summary>
    public string? Quote { get; init; }

    public string Severity => IsError ? "error" : "warning";

    public static Finding Error(string code, string summary, params Step[] steps) => new(code, true, summary, steps);

    public static Finding Warning(string code, string summary, params Step[] steps) => new(code, false, summary, steps);
}

/// <summary>A piece of advice, and the commands that follow it.</summary>
internal sealed record Step(string Text, params string[] Commands)
{
    public static implicit operator Step(string text) => new(text);
}
