using Akka.Actor.Setup;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Hosting.Coordination;

namespace AkkaKv.Hosting;

/// <summary>
/// Options for <see cref="AkkaKvCoordinationLease"/>. Pass them to <see cref="AkkaKvHostingExtensions.WithAkkaKvLease"/>, and as the
/// <c>LeaseImplementation</c> of singletons, shard regions and the split brain resolver. A null property keeps the value from the HOCON
/// section <see cref="ConfigPath"/>, or its default.
/// </summary>
public sealed class AkkaKvLeaseOptions : LeaseOptionBase
{
    /// <inheritdoc/>
    public override string ConfigPath => "akka.coordination.lease.akkakv";

    /// <inheritdoc/>
    public override Type Class => typeof(AkkaKvCoordinationLease);

    /// <summary>Prepended to the name of each lease to form its key. It must be strong. The default is "lock/akka/".</summary>
    public string? KeyPrefix { get; set; }

    /// <summary>The key of a client registered with <c>AddKeyedAkkaKvClient</c>. By default, the lease uses the default client.</summary>
    public string? ServiceKey { get; set; }

    /// <summary>
    /// How long a lease lasts without a renewal, from 100 ms to 1 day. A holder that cannot renew it is notified after three quarters of
    /// this time. The default is 120 seconds.
    /// </summary>
    public TimeSpan? HeartbeatTimeout { get; set; }

    /// <summary>The time between renewals: less than half of <see cref="HeartbeatTimeout"/>, and a tenth of it by default.</summary>
    public TimeSpan? HeartbeatInterval { get; set; }

    /// <summary>The time limit for acquiring or releasing a lease. The default is 5 seconds.</summary>
    public TimeSpan? LeaseOperationTimeout { get; set; }

    internal string ClassName => $"{Class.FullName}, {Class.Assembly.GetName().Name}";

    /// <summary>Adds the lease's configuration, and a check of its key prefix at startup.</summary>
    public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var settings = new HoconText()
            .Add("lease-class", ClassName)
            .Add(AkkaKvCoordinationLease.IsNodeDefaultKey, false)
            .Add("key-prefix", KeyPrefix)
            .Add("service-key", ServiceKey)
            .Add("heartbeat-timeout", HeartbeatTimeout)
            .Add("heartbeat-interval", HeartbeatInterval ?? HeartbeatTimeout / 10)
            .Add("lease-operation-timeout", LeaseOperationTimeout);
        builder.AddHocon($"{ConfigPath} {{\n{settings}}}", HoconAddMode.Prepend);
        // The split brain resolver first uses its lease during a partition, when a wrong setting would shut down both sides.
        builder.WithActors((system, _) =>
            ((AkkaKvCoordinationLease)LeaseProvider.Get(system).GetLease($"{system.Name}-startup-check", ConfigPath, system.Name))
            .VerifyKeyAsync());
    }
}
