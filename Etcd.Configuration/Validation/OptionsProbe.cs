using System.Diagnostics.CodeAnalysis;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Tracking;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Validation;

/// <summary>Creates throwaway instances of one options type through the application's own factory, bypassing its caches.</summary>
internal abstract class OptionsProbe
{
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Options are reference types, which share generic code.")]
    [UnconditionalSuppressMessage("Trimming", "IL2071", Justification = "The application's use of its options keeps their constructors.")]
    public static OptionsProbe For(Type options) => (OptionsProbe)Activator.CreateInstance(typeof(Typed<>).MakeGenericType(options))!;

    /// <summary>
    /// Creates instances from a provider's candidate settings, and returns their failures. It covers all registered names if
    /// <paramref name="hasOwnNames"/> is set, and the instances of this type in <paramref name="further"/>.
    /// </summary>
    public abstract IEnumerable<OptionsFailure> Run(
        IServiceProvider services, IConfigurationProvider provider, SettingsSnapshot candidate, bool hasOwnNames, OptionsName[] further);

    private sealed class Typed<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] T> : OptionsProbe
        where T : class
    {
        public override IEnumerable<OptionsFailure> Run(
            IServiceProvider services, IConfigurationProvider provider, SettingsSnapshot candidate, bool hasOwnNames, OptionsName[] further)
        {
            IOptionsFactory<T> factory;
            object[] validators;
            string[] names;
            try
            {
                // Resolve these outside the validation scope, so that no singleton is constructed from the candidate.
                factory = services.GetRequiredService<IOptionsFactory<T>>();
                validators = [.. services.GetServices<IValidateOptions<T>>()];
                names = [.. NamesIn(services)];
            }
            catch (Exception e) when (e is not ObjectDisposedException)
            {
                // The application cannot create these options either, whatever the candidate is.
                return [];
            }

            // A name that is only known at run time, such as a tenant's, may lose its settings on purpose.
            string[] usual = hasOwnNames ? names : [];
            return from name in usual.Union(names.Append(Options.DefaultName).Where(name => further.Contains(new(typeof(T), name))))
                   from failure in ValidationScope.Run(provider, candidate, new(typeof(T), name), validators, () => factory.Create(name))
                   select failure with { Instance = new(typeof(T), name), IsIncidental = !usual.Contains(name) };
        }

        private static IEnumerable<string> NamesIn(IServiceProvider services) => services.GetServices<IConfigureOptions<T>>()
            .Select(configure => configure switch
            {
                ConfigureNamedOptions<T> named => named.Name,
                ConfigureNamedOptions<T, IConfiguration> named => named.Name,
                IConfigureNamedOptions<T> => null,
                _ => Options.DefaultName,
            })
            .OfType<string>()
            .Concat(services.GetServices<IOptionsChangeTokenSource<T>>().Select(source => source.Name ?? Options.DefaultName));
    }
}
