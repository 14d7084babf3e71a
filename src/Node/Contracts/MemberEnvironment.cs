using System.ComponentModel;

namespace AkkaKv.Node;

[Description("The node's process.")]
internal sealed record ProcessInfo
{
    [Description("The AkkaKv version.")]
    public string Version { get; set; } = "";

    [Description("The time since the node started.")]
    public long UptimeSeconds { get; set; }

    [Description("The average number of CPUs that the process used in the last few seconds. Absent just after startup.")]
    public double? CpuCores { get; set; }

    [Description("The number of CPUs that are available to the process.")]
    public int CpuCount { get; set; }

    [Description("The CPUs that count as full utilization: the container's limit or request, or cpuCount.")]
    public double? CpuAllowance { get; set; }

    [Description("The busy fraction of the busiest event loop in the last few seconds.")]
    public double? LoopUtilization { get; set; }

    [Description("The resident memory of the process.")]
    public long MemoryBytes { get; set; }

    [Description("The node's memory budget.")]
    public long MemoryLimitBytes { get; set; }
}

[Description("The node's certificates and exposed listeners.")]
internal sealed record SecurityInfo
{
    public IReadOnlyList<CertificateInfo> Certificates { get; set; } = [];

    [Description("The non-loopback listeners that give anyone access to the keys: akka, lanes or http.")]
    public IReadOnlyList<string> OpenListeners { get; set; } = [];
}

[Description("The certificate that a group of listeners uses.")]
internal sealed record CertificateInfo
{
    [Description("remote (the Akka and lane ports) or http (the HTTP and metrics ports).")]
    public string Listener { get; set; } = "";

    [Description("The subject of the certificate in the chain that expires first, which may be a CA.")]
    public string Subject { get; set; } = "";

    public DateTimeOffset NotBefore { get; set; }

    public DateTimeOffset NotAfter { get; set; }

    [Description("Why the node rejected the current files and still uses the previous certificate.")]
    public string? ReloadError { get; set; }

    [Description("Why the Akka port needs a restart to use the current certificate.")]
    public string? RestartReason { get; set; }
}
