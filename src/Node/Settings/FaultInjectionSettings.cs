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
            read.Fail(Key, "is on, which is for trials on one machine: this node has TLS, or listens to other machines");
        return true;
    }
}
