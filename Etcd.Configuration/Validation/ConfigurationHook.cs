using Etcd.Configuration.Mapping;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Validation;

/// <summary>A validator of the application for the whole configuration.</summary>
/// <param name="Name">What it validates, for messages.</param>
/// <param name="Validate">The validator.</param>
internal sealed record ConfigurationHook(string Name, Func<EtcdValidationContext, ValueTask> Validate)
{
    private const int ReasonsMax = 5;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    public IEnumerable<OptionsFailure> Run(IServiceProvider services, IConfiguration whole, IConfigurationProvider provider, SettingsSnapshot candidate)
    {
        var trial = new Trial(provider, candidate);
        using var limit = new CancellationTokenSource(Timeout);
        var context = new EtcdValidationContext(trial.View(whole), services, limit.Token);
        // It starts on this thread, which may hold locks of the service provider, but must not resume here.
        SynchronizationContext? outer = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            Validate(context).AsTask().WaitAsync(limit.Token).GetAwaiter().GetResult();
            string rule = string.Join(" ", context.Reasons.Distinct().Take(ReasonsMax));
            return rule.Length == 0 ? [] : [new OptionsFailure(Name, new FormatException(rule), rule, candidate, trial.Consulted) { IsAdvisory = true }];
        }
        catch (Exception e) when (e is not ObjectDisposedException)
        {
            string rule = limit.IsCancellationRequested ? $"the validator took longer than {Timeout}."
                : BrokenRule.IsConversion(e) ? BrokenRule.Describe(e, [])
                : $"the validator failed with {e.GetType()}.";
            // It may have failed before it read anything, so any change may be one that it would have rejected.
            return [new OptionsFailure(Name, e, rule, candidate, BrokenRule.IsConversion(e) ? trial.Consulted : static _ => true) { IsAdvisory = true }];
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(outer);
        }
    }
}
