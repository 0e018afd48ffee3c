using Etcd.ServiceDefaults;
using Samples;
using Scheduler;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.AddServiceDefaults();
builder.AddEtcdClient("etcd");
builder.AddShopSettings();

// Of all running instances, one leads and ships. If it stops, another one takes over at once; if it crashes, after TimeToLive at the latest.
builder.Services
    .AddEtcdLeaderElection("elections/scheduler", election => election.Candidate = builder.Configuration["InstanceName"] ?? election.Candidate)
    .AddLeaderService<Shipping>();

builder.Build().Run();
