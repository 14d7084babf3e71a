using System.Globalization;
using AkkaKv.Node;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>Checks the base manifests against the Kubernetes API types and against the node's behavior.</summary>
public sealed class KubernetesTests
{
    private static V1StatefulSet Set => Manifests.Base.Set;

    private static V1PodSpec Pod => Manifests.Base.Template.Spec;

    private static V1Container Container => Manifests.Base.Container;

    private static NodeSettings Settings(int pod = 0) => Manifests.Base.SettingsOf(pod);

    /// <summary>Kustomize itself checks its own files.</summary>
    public static TheoryData<string> ObjectFiles => [.. Directory
        .EnumerateFiles(Files.Kubernetes(""), "*.yaml", SearchOption.AllDirectories)
        .Where(path => Path.GetFileName(path) != "kustomization.yaml")
        .Select(path => Path.GetRelativePath(Files.Kubernetes(""), path)).Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(ObjectFiles))]
    public void File_should_have_no_unknown_fields(string file)
    {
        // This directive of a patch is not a field.
        var text = File.ReadAllText(Files.Kubernetes(file)).Replace(", $patch: delete", "", StringComparison.Ordinal);
        Assert.NotEmpty(Manifests.Parse(text).All);
    }

    [Fact]
    public void Strict_reading_should_notice_a_field_that_is_misspelt()
    {
        var path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, File.ReadAllText(Files.Kubernetes("base/statefulset.yaml")).Replace("serviceName:", "servceName:", StringComparison.Ordinal));
            Assert.ThrowsAny<Exception>(() => Manifests.Load(path));
        }
        finally
        {
            File.Delete(path);
        }
    }

    [Fact]
    public void Base_should_list_every_file_except_the_namespace()
    {
        var there = Directory.EnumerateFiles(Files.Kubernetes("base"), "*.yaml").Select(path => Path.GetFileName(path));
        Assert.Equal(there.Order(), Kustomization.OfBase.Resources.Concat(["kustomization.yaml", "namespace.yaml"]).Order());
    }

    [Fact]
    public void Ports_should_match_the_node_listeners()
    {
        var settings = Settings();
        (string, int)[] ports =
            [("akka", settings.RemotePort), ("lanes", settings.LanePort), ("http", settings.HttpPort), ("metrics", settings.Telemetry.PrometheusPort)];
        Assert.Equal(ports, Container.Ports.Select(port => (port.Name, port.ContainerPort)));
        Assert.Equal(("*", "*"), (settings.RemoteHost, settings.HttpHost));
        foreach (var service in Manifests.Base.All.OfType<V1Service>())
        {
            Assert.All(service.Spec.Ports, port => Assert.Equal(
                port.Port, Container.Ports.Single(named => named.Name == port.TargetPort.Value).ContainerPort));
        }
    }

    [Fact]
    public void Prometheus_should_reach_only_the_metrics_port()
    {
        var annotations = Manifests.Base.Template.Metadata.Annotations;
        var port = Container.Ports.Single(port => port.ContainerPort.ToString(CultureInfo.InvariantCulture) == annotations["prometheus.io/port"]);
        Assert.Equal(("metrics", "/metrics"), (port.Name, annotations["prometheus.io/path"]));

        var rules = Manifests.Base.All.OfType<V1NetworkPolicy>().Single().Spec.Ingress;
        var open = rules.Where(rule => rule.FromProperty.Any(peer => peer.NamespaceSelector is not null && peer.PodSelector is null));
        Assert.Equal(["metrics"], open.SelectMany(rule => rule.Ports).Select(allowed => allowed.Port.Value));
        Assert.Equal(
            ["akka lanes", "http lanes", "metrics"],
            rules.Select(rule => string.Join(' ', rule.Ports.Select(allowed => allowed.Port.Value))));
    }

    [Fact]
    public void Host_names_should_match_the_pod_dns_names()
    {
        var headless = Manifests.Base.All.OfType<V1Service>().Single(service => service.Spec.ClusterIP == "None");
        Assert.True(headless.Spec.PublishNotReadyAddresses);
        Assert.Equal(headless.Metadata.Name, Set.Spec.ServiceName);
        var space = Kustomization.OfBase.Namespace;
        Assert.Equal(space, Manifests.Load(Files.Kubernetes("base/namespace.yaml")).All.OfType<V1Namespace>().Single().Metadata.Name);
        for (var pod = 0; pod < Settings().Cluster.Expect; pod++)
        {
            var settings = Settings(pod);
            Assert.Equal($"akkakv-{pod}", settings.Name);
            Assert.Equal($"akkakv-{pod}.{headless.Metadata.Name}.{space}.svc.cluster.local", settings.PublicHost);
            Assert.Contains($"{settings.PublicHost}:{settings.RemotePort}", settings.Cluster.SeedNodes);
        }

        Assert.Equal(Settings().Cluster.Expect, Settings().Cluster.SeedNodes.Length);
        Assert.Equal("Parallel", Set.Spec.PodManagementPolicy);
    }

    [Fact]
    public void Node_should_accept_every_dns_name_of_its_services_from_a_sidecar()
    {
        var settings = Settings(pod: 1);
        var names = Manifests.Base.All.OfType<V1Service>().Select(service => service.Metadata.Name).Append($"akkakv-1.{Set.Spec.ServiceName}");
        string[] suffixes = ["", ".akkakv", ".akkakv.svc", ".akkakv.svc.cluster.local"];
        Assert.Equal(
            names.SelectMany(name => suffixes.Select(suffix => name + suffix)).Order(), settings.HttpHosts.Add(settings.PublicHost).Order());
    }

    [Fact]
    public void Selectors_should_match_the_pods_and_all_objects_should_share_one_namespace()
    {
        var labels = Set.Spec.Template.Metadata.Labels;
        var selectors = Manifests.Base.All.OfType<V1Service>().Select(service => service.Spec.Selector)
            .Append(Set.Spec.Selector.MatchLabels)
            .Append(Manifests.Base.All.OfType<V1PodDisruptionBudget>().Single().Spec.Selector.MatchLabels)
            .Append(Manifests.Base.All.OfType<V1NetworkPolicy>().Single().Spec.PodSelector.MatchLabels)
            .Append(Pod.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution.Single().LabelSelector.MatchLabels)
            .Append(Pod.TopologySpreadConstraints.Single().LabelSelector.MatchLabels);
        Assert.All(selectors, selector => Assert.All(selector, label => Assert.Equal(label.Value, labels[label.Key])));
        var account = Manifests.Base.All.OfType<V1ServiceAccount>().Single().Metadata.Name;
        Assert.Equal(account, Pod.ServiceAccountName);
        var binding = Manifests.Base.All.OfType<V1RoleBinding>().Single();
        Assert.Equal(account, binding.Subjects.Single().Name);
        Assert.Equal(Manifests.Base.All.OfType<V1Role>().Single().Metadata.Name, binding.RoleRef.Name);
        Assert.All(Manifests.Base.All.OfType<V1Role>().Single().Rules, rule => Assert.Equal([Set.Metadata.Name], rule.ResourceNames));
    }

    [Fact]
    public void Probes_should_use_existing_routes()
    {
        var routes = Routes.Of(Settings());
        foreach (var probe in new[] { Container.StartupProbe, Container.LivenessProbe, Container.ReadinessProbe })
        {
            Assert.Contains($"GET {probe.HttpGet.Path}", routes);
            Assert.Equal("http", probe.HttpGet.Port.Value);
        }

        // A restart helps a hung process, but not a node that is waiting for its peers.
        Assert.EndsWith("live", Container.LivenessProbe.HttpGet.Path, StringComparison.Ordinal);
        Assert.EndsWith("ready", Container.ReadinessProbe.HttpGet.Path, StringComparison.Ordinal);
    }

    [Fact]
    public void Pod_should_have_time_to_stop_and_to_close_its_stores()
    {
        Assert.True(Pod.TerminationGracePeriodSeconds >= StopTime.Of(Settings()).TotalSeconds + StopTime.StoresSeconds);
        Assert.True(Set.Spec.MinReadySeconds > 0);
    }

    [Fact]
    public void One_slow_answer_should_not_end_readiness()
    {
        var probe = Container.ReadinessProbe;
        Assert.True(probe.FailureThreshold > 1);
        var noticed = (probe.PeriodSeconds * probe.FailureThreshold) + probe.TimeoutSeconds;
        Assert.True(Settings().DrainTime.TotalSeconds >= noticed, $"a node that stops serves on until that is noticed, within {noticed} s");
    }

    [Fact]
    public void Only_the_data_volume_and_the_temporary_directory_should_be_writable()
    {
        var temporary = Container.VolumeMounts.Single(each => each.MountPath == "/tmp");
        Assert.NotNull(Pod.Volumes.Single(volume => volume.Name == temporary.Name).EmptyDir);
        var mount = Container.VolumeMounts.Single(each => each != temporary && each.ReadOnlyProperty != true);
        Assert.Equal(Settings().DataDirectory, mount.MountPath);
        Assert.Equal(Set.Spec.VolumeClaimTemplates.Single().Metadata.Name, mount.Name);
        Assert.Equal(("Retain", "Retain"), (Set.Spec.PersistentVolumeClaimRetentionPolicy.WhenDeleted, Set.Spec.PersistentVolumeClaimRetentionPolicy.WhenScaled));
        Assert.True(Container.SecurityContext.ReadOnlyRootFilesystem);
        Assert.False(Container.SecurityContext.AllowPrivilegeEscalation);
        Assert.Equal(["ALL"], Container.SecurityContext.Capabilities.Drop);
        Assert.True(Pod.SecurityContext.RunAsNonRoot);
        Assert.Contains($"USER {Pod.SecurityContext.RunAsUser}:{Pod.SecurityContext.RunAsGroup}", Files.Text("docker/Dockerfile"), StringComparison.Ordinal);
    }

    [Fact]
    public void Budget_should_leave_a_write_quorum()
    {
        var cluster = Settings().Cluster;
        var away = int.Parse(Manifests.Base.All.OfType<V1PodDisruptionBudget>().Single().Spec.MaxUnavailable.Value, CultureInfo.InvariantCulture);
        Assert.InRange(away, 1, cluster.Replicas - Math.Max(cluster.WriteQuorum, cluster.ReadQuorum));
    }
}
