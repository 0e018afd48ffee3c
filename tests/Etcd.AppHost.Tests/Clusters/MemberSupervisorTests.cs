using System.Collections.Concurrent;
using Aspire.Hosting.Run;
using Etcd.TestKit;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>Which members are started again after their process has ended. Nothing runs here: the test reports what the orchestrator would.</summary>
public sealed class MemberSupervisorTests : IAsyncLifetime
{
    private readonly FakeTimeProvider _clock = new();
    private readonly FakeLogCollector _log = new();
    private readonly ConcurrentQueue<string> _started = new();
    private readonly EtcdClusterResource _cluster;
    private readonly DistributedApplication _application;
    private readonly MemberSupervisor _supervisor;

    public MemberSupervisorTests()
    {
        IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { AssemblyName = "AppHost", DisableDashboard = true });
        _cluster = builder.AddEtcd("etcd").WithMembers(2).Resource;
        foreach (EtcdMemberResource member in _cluster.Members)
        {
            builder.CreateResourceBuilder(member).WithCommand(KnownResourceCommands.StartCommand, "Start", _ =>
            {
                _started.Enqueue(member.Name);
                return Task.FromResult(CommandResults.Success());
            });
        }

        _application = builder.Build();
        _supervisor = ActivatorUtilities.CreateInstance<MemberSupervisor>(_application.Services, _log.Factory.CreateLogger<MemberSupervisor>(), _clock);
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        foreach (EtcdMemberResource member in _cluster.Members)
        {
            member.IsLeaving = true;
            await ReportAsync(member, KnownResourceStates.Running);
        }

        await _supervisor.StartAsync(Cancel);
        await UntilAsync(() => _cluster.Members.All(static m => !m.IsLeaving));
    }

    public async ValueTask DisposeAsync()
    {
        await _supervisor.StopAsync(CancellationToken.None);
        _supervisor.Dispose();
        await _application.DisposeAsync();
    }

    [Fact]
    public async Task A_member_that_a_command_takes_out_before_its_restart_stays_stopped()
    {
        await DieAsync(_cluster.Members[0]);
        _cluster.Members[0].IsLeaving = true;
        await DieAsync(_cluster.Members[1]);

        await RequireStartsAsync("etcd-1");
    }

    [Fact]
    public async Task A_paused_member_that_a_command_takes_out_stays_stopped()
    {
        EtcdMemberResource member = _cluster.Members[0];
        await ReportAsync(member, MemberProcess.Paused);
        member.IsLeaving = true;
        await ReportAsync(member, KnownResourceStates.Running);
        await ReportAsync(member, KnownResourceStates.Exited);
        await DieAsync(_cluster.Members[1]);

        await RequireStartsAsync("etcd-1");
    }

    [Theory]
    [InlineData(MemberState.Unhealthy)]
    [InlineData(MemberState.NotResponding)]
    public async Task A_member_that_dies_while_it_cannot_serve_is_restarted(string state)
    {
        await ReportAsync(_cluster.Members[0], state);
        await DieAsync(_cluster.Members[0]);

        await RequireStartsAsync("etcd-0");
    }

    private Task ReportAsync(EtcdMemberResource member, string state) => _application.ResourceNotifications.PublishUpdateAsync(
        member, s => s with { State = state, ExitCode = state == KnownResourceStates.Exited ? 1 : null });

    private async Task DieAsync(EtcdMemberResource member)
    {
        await ReportAsync(member, KnownResourceStates.Exited);
        await UntilAsync(() => _log.Messages.Any(m => m.StartsWith($"{member.Name} exited", StringComparison.Ordinal)));
    }

    private async Task RequireStartsAsync(string member)
    {
        await UntilAsync(() =>
        {
            _clock.Advance(RestartPolicy.DelayMax);
            return !_started.IsEmpty;
        });
        Assert.Equal([member], _started);
    }
}
