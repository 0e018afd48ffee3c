using System.ComponentModel.DataAnnotations;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Validation;

/// <summary>
/// Describes why options failed, using only text that is fixed before any value is bound. A message that is composed at run time may quote a
/// secret from any source, in part or reformatted, so no masking makes it safe.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "A trimmed property only makes the description less specific.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A trimmed property only makes the description less specific.")]
internal static partial class ValidationMessages
{
    private const int RulesMax = 5;

    // The binder has no exception type of its own.
    [GeneratedRegex(@"\AFailed to convert configuration value .* to type '([^']+)'\.\z", RegexOptions.Singleline)]
    private static partial Regex Conversion { get; }

    /// <summary>Whether an exception says that options are invalid.</summary>
    public static bool IsFromOptions(Exception e) => e is OptionsValidationException || IsConversion(e);

    /// <summary>Whether options, or those nested in them, have a collection of this name.</summary>
    public static bool HasCollection(Type options, string name) => PropertiesOf(options, []).Any(property =>
        property.Name.Equals(name, StringComparison.OrdinalIgnoreCase) && property.PropertyType != typeof(string)
        && property.PropertyType.IsAssignableTo(typeof(System.Collections.IEnumerable)));

    /// <summary>Whether options, or those nested in them, have properties of this name, and all are texts, numbers or the like.</summary>
    public static bool HasOnlySingleValue(Type options, string name) => PropertiesOf(options, [])
        .Where(property => property.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
        .Select(static property => Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType).ToList() is [_, ..] types
        && types.TrueForAll(static type => type == typeof(Uri) || type.IsAssignableTo(typeof(IComparable)));

    public static bool IsConversion(Exception e) => Conversion.IsMatch(e.Message);

    public static string Describe(Exception error, IReadOnlyList<object> validators)
    {
        if (error is OptionsValidationException invalid)
            return string.Join(" ", invalid.Failures.Select(text => Describe(text, invalid.OptionsType, validators)).Distinct().Take(RulesMax));
        return Conversion.Match(error.Message) is { Success: true } match
            ? $"the value cannot be converted to {match.Groups[1].Value}."
            : error.Message.StartsWith("'ErrorOnUnknownConfiguration' was set", StringComparison.Ordinal)
                ? "they have no such property, or it has the wrong shape."
                : $"binding failed with {FailureCause.Of(error)}.";
    }

    public static bool Mentions(string message, string word) =>
        Regex.IsMatch(message, $@"(?<!\w){Regex.Escape(word)}(?!\w)", RegexOptions.IgnoreCase);

    private static string Describe(string failure, Type options, IReadOnlyList<object> validators)
    {
        if (validators.Any(validator => FixedMessageOf(validator) == failure))
            return failure;
        if (PropertiesOf(options, []).Select(property => AnnotationIn(failure, property)).OfType<string>().FirstOrDefault() is { } annotation)
            return annotation;
        IEnumerable<string> suspects = validators.Where(validator => !IsBuiltIn(validator)).Select(validator => validator.GetType().Name);
        if (options.IsAssignableTo(typeof(IValidatableObject)))
            suspects = suspects.Append($"{options.Name}.Validate");
        return $"{string.Join(" or ", suspects.DefaultIfEmpty("A validator"))} failed; its message is withheld because it may quote values.";
    }

    private static bool IsBuiltIn(object validator) => validator.GetType().Namespace == typeof(Options).Namespace;

    // OptionsBuilder.Validate uses an unrelated class for each number of dependencies.
    private static string? FixedMessageOf(object validator) => IsBuiltIn(validator)
        ? validator.GetType().GetProperty(nameof(ValidateOptions<>.FailureMessage))?.GetValue(validator) as string
        : null;

    private static string? AnnotationIn(string failure, PropertyInfo property)
    {
        try
        {
            // Validators differ in the display name that they insert, so match the text around it.
            return property.GetCustomAttributes<ValidationAttribute>()
                .FirstOrDefault(rule => Mentions(failure, property.Name)
                    && rule.FormatErrorMessage("\0").Split('\0').All(part => failure.Contains(part, StringComparison.Ordinal)))
                ?.FormatErrorMessage(property.Name);
        }
        catch (Exception)
        {
            // A custom attribute may be unable to format its message outside of a validation.
            return null;
        }
    }

    // Includes nested options and the elements of collections.
    private static PropertyInfo[] PropertiesOf(Type type, HashSet<Type> seen)
    {
        if (!seen.Add(type))
            return [];
        PropertyInfo[] own = type.Namespace?.Split('.')[0] == nameof(System) ? [] : type.GetProperties();
        Type[] nested = [.. own.Select(property => property.PropertyType), .. type.GenericTypeArguments, type.GetElementType() ?? type];
        return [.. own, .. nested.SelectMany(inner => PropertiesOf(inner, seen))];
    }
}
