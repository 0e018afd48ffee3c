using Etcd.CommandLine;
using Etcd.Ctl;

return await new EtcdctlCommand { OwnsProcess = true }
    .RunAsync(RawText.Arguments(args), Terminal.OfProcess(), CancellationToken.None).ConfigureAwait(false);
