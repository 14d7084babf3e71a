namespace AkkaKv.Node;

/// <summary>Reads <c>akkakv.trials</c>. Fault injection is allowed only in a local test cluster.</summary>
internal static class FaultInjectionSettings
{
    public static bool ReadCutLinks(SettingsReader read, SecuritySettings security, AddressSettings addresses)
    {
        const string Key = "akkakv.trials.cut-links";
        if (!read.Switch(Key)) return false;
        var hasTls = security.Remote is not null || security.Http is not null;
        if (hasTls || !HostText.IsLoopback(addresses.RemoteHost) || !HostText.IsLoopback(addresses.HttpHost))
            read.Fail(Key, "is on, but fault injection is only for test clusters on one machine; it requires loopback hosts and no TLS");
        return true;
    }
}
