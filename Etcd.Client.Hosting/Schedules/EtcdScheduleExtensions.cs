using System.Diagnostics.CodeAnalysis;
using Etcd.Client.Hosting;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds scheduled jobs to an application's services.</summary>
public static class EtcdScheduleExtensions
{
    private const DynamicallyAccessedMemberTypes Constructors = DynamicallyAccessedMemberTypes.PublicConstructors;

    /// <summary>
    /// Runs a job at the times of a cron expression, each time on one of the running instances. Also adds the health check
    /// <c>Etcd.Schedule_NAME</c>, and <see cref="IEtcdSchedule"/> with the name as key; the first schedule is also available without a key.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="name">
    /// The schedule's name, in which <c>[service]</c> stands for the service's name. Its keys are below <c>schedules/NAME/</c>.
    /// </param>
    /// <param name="cron">Five fields, six with seconds first, or a macro such as <c>@daily</c>, as Cronos parses them.
    /// Weekday 1 is Monday, unlike in Quartz. A day must match both the day of month and the weekday.</param>
    /// <param name="timeZone">The time zone of the expression; null (the default) for UTC. On Linux, looking one up needs tzdata,
    /// which chiseled images have only in their <c>-extra</c> variant.</param>
    /// <param name="configure">Sets the options; null (the default) to keep the defaults.</param>
    /// <exception cref="ArgumentException">
    /// The expression is invalid, never occurs, or has Quartz's form with weekday numbers, such as <c>0 0 12 ? * 2</c>.
    /// </exception>
    /// <example>
    /// <code>
    /// builder.AddEtcdClient("etcd");
    /// builder.Services.AddEtcdSchedule&lt;NightlyReport&gt;("[service]/report", "0 3 * * *", TimeZoneInfo.FindSystemTimeZoneById("Europe/Berlin"));
    /// </code>
    /// </example>
    public static IServiceCollection AddEtcdSchedule<[DynamicallyAccessedMembers(Constructors)] TJob>(
        this IServiceCollection services, string name, string cron, TimeZoneInfo? timeZone = null, Action<EtcdScheduleOptions>? configure = null)
        where TJob : class, IScheduledJob => Add<TJob>(services, name, () => Timetable.OfCron(cron, timeZone ?? TimeZoneInfo.Utc), configure);

    /// <summary>Runs a job at an interval, each time on one of the running instances.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="name">
    /// The schedule's name, in which <c>[service]</c> stands for the service's name. Its keys are below <c>schedules/NAME/</c>.
    /// </param>
    /// <param name="interval">
    /// From a second to 366 days. The occurrences are its multiples since 1970 UTC, so restarts do not shift them.
    /// </param>
    /// <param name="configure">Sets the options; null (the default) to keep the defaults.</param>
    public static IServiceCollection AddEtcdSchedule<[DynamicallyAccessedMembers(Constructors)] TJob>(
        this IServiceCollection services, string name, TimeSpan interval, Action<EtcdScheduleOptions>? configure = null)
        where TJob : class, IScheduledJob => Add<TJob>(services, name, () => Timetable.OfInterval(interval), configure);

    private static IServiceCollection Add<[DynamicallyAccessedMembers(Constructors)] TJob>(
        IServiceCollection services, string name, Func<Timetable> parse, Action<EtcdScheduleOptions>? configure)
        where TJob : class, IScheduledJob
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(name);
        Timetable timetable = parse();
        string description = $"{typeof(TJob)} at {timetable.Text}";
        WorkRegistration.AddService<IEtcdSchedule, ScheduleService>(services, name, description, "Etcd.Schedule", provider =>
        {
            EtcdScheduleOptions options = provider.GetRequiredService<IOptionsMonitor<EtcdScheduleOptions>>().Get(name);
            return new ScheduleService(ServiceNames.Expand(name, provider), timetable, typeof(TJob), options, provider);
        });
        WorkRegistration.AddOptions(services, name, configure);
        services.TryAddScoped<TJob>();
        return services;
    }
}
