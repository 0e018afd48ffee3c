using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Validation;

/// <summary>An application's validator for the whole configuration, registered with <c>ValidateEtcdConfiguration</c>.</summary>
/// <param name="Name">What it validates, for messages.</param>
/// <param name="Validate">The validator.</param>
internal sealed record ConfigurationValidator(string Name, Func<EtcdValidationContext, ValueTask> Validate)
{
    private const int ReasonsMax = 5;

    // When the validator last timed out. A start may try many revisions, and must not wait for the timeout each time.
    private long? _timedOutAt;

    public IEnumerable<OptionsFailure> Run(
        IServiceProvider services, IConfiguration whole, IConfigurationProvider provider, SettingsSnapshot candidate)
    {
        if (_timedOutAt is { } last && TimeProvider.System.GetElapsedTime(last) < AsyncValidation.Timeout)
            return [Failure(new TimeoutException(), $"the validator took longer than {AsyncValidation.Timeout}.", static _ => true)];
        var validationScope = new ValidationScope(provider, candidate);
        try
        {
            EtcdValidationContext context = AsyncValidation.Run(async cancellation =>
            {
                var candidateContext = new EtcdValidationContext(validationScope.View(whole), services, cancellation);
                await Validate(candidateContext).ConfigureAwait(false);
                return candidateContext;
            });
            string rule = string.Join(" ", context.Reasons.Distinct().Take(ReasonsMax));
            return rule.Length == 0 ? [] : [Failure(new FormatException(rule), rule, validationScope.Consulted)];
        }
        catch (Exception e) when (e is not ObjectDisposedException)
        {
            bool isLate = e is ValidatorTimeoutException;

            // A timeout caused by a check's values must not cause a stored revision to be rejected.
            if (!UserCallbackRunner.IsDetached)
                _timedOutAt = isLate ? TimeProvider.System.GetTimestamp() : null;
            string rule = isLate ? $"the validator took longer than {AsyncValidation.Timeout}."
                : ValidationMessages.IsConversion(e) ? ValidationMessages.Describe(e, [])
                : $"the validator failed with {FailureCause.Of(e)}.";
            // The validator may have failed before it read anything, so assume that any change could be one that it would have rejected.
            return [Failure(e, rule, ValidationMessages.IsConversion(e) ? validationScope.Consulted : static _ => true)];
        }

        OptionsFailure Failure(Exception error, string rule, Func<string, bool> consulted) =>
            new(Name, error, rule, candidate, consulted) { IsAdvisory = true };
    }
}
