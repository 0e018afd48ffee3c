<?xml version="1.0" encoding="utf-8"?>
<!-- https://learn.microsoft.com/dotnet/fundamentals/package-validation/diagnostic-ids -->
<Suppressions xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xmlns:xsd="http://www.w3.org/2001/XMLSchema">
  <Suppression>
    <DiagnosticId>CP0002</DiagnosticId>
    <Target>M:Etcd.DistributedLock.EtcdDistributedSynchronizationProvider.#ctor(Etcd.Client.IEtcdLocks)</Target>
    <Left>lib/net11.0/Etcd.DistributedLock.dll</Left>
    <Right>lib/net11.0/Etcd.DistributedLock.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
  <Suppression>
    <DiagnosticId>CP0002</DiagnosticId>
    <Target>M:Microsoft.Extensions.DependencyInjection.EtcdDistributedLockServiceCollectionExtensions.AddEtcdDistributedLock(Microsoft.Extensions.DependencyInjection.IServiceCollection,System.String)</Target>
    <Left>lib/net11.0/Etcd.DistributedLock.dll</Left>
    <Right>lib/net11.0/Etcd.DistributedLock.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
</Suppressions>