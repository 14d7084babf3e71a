using System.Text.RegularExpressions;
using AkkaKv.Node;
using AkkaKv.Testing;
using k8s;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>Checks the rendered overlays and the node settings that they produce.</summary>
public sealed partial class OverlayTests : IDisposable
{
    private static readonly string[] Zones = ["zone-a", "zone-b", "zone-c"];

    private readonly ManifestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [ProgramFact("kustomize")]
    public async Task Overlays_should_preserve_the_base_guarantees()
    {
        Assert.NotEmpty(_folder.Overlays);
        foreach (var overlay in _folder.Overlays.Prepend("base"))
        {
            var made = await _folder.BuildAsync(overlay);
            // An apply would reset the replica count and remove any nodes added since.
            Assert.Null(made.Set.Spec.Replicas);
            // Deleting or pruning the namespace would delete the volume claims.
            Assert.Empty(made.All.OfType<V1Namespace>());
            Assert.All(made.Set.Spec.Selector.MatchLabels, label => Assert.Equal(label.Value, made.Template.Metadata.Labels[label.Key]));
            var kinds = made.All.Where(one => one is not (V1Job or V1CronJob)).Select(one => one.GetType());
            Assert.Equal(Manifests.Base.All.Select(one => one.GetType()).Order(ByName), kinds.Order(ByName));
            Assert.Equal(Manifests.Base.Container.Ports.Select(port => port.Name), made.Container.Ports.Select(port => port.Name));
        }
    }

    [ProgramFact("kustomize")]
    public async Task Overlays_should_produce_their_intended_settings()
    {
        var small = (await _folder.BuildAsync("overlays/small")).SettingsOf();
        Assert.Equal(16777216, small.MemtableBytes);

        var autoscale = await _folder.BuildAsync("overlays/autoscale");
        var scaling = autoscale.SettingsOf().Autoscale;
        Assert.Equal((AutoscaleMode.On, autoscale.Set.Metadata.Name), (scaling.Mode, scaling.Kubernetes!.StatefulSet));
        Assert.Equal("1000", autoscale.EnvironmentOf()["AKKAKV_CPU_REQUEST_MILLICORES"]);
        Assert.True(autoscale.Template.Spec.AutomountServiceAccountToken);
        var rule = Assert.Single(autoscale.All.OfType<V1Role>().Single().Rules, rule => rule.Resources.Contains("statefulsets/scale"));
        Assert.Equal([autoscale.Set.Metadata.Name], rule.ResourceNames);
        Assert.Subset(rule.Verbs.ToHashSet(), new HashSet<string> { "get", "update" });
    }

    [Fact]
    public void Base_should_use_TLS_on_all_ports()
    {
        var security = Manifests.Base.SettingsOf().Security;

        Assert.NotNull(security.Remote);
        Assert.NotNull(security.Http);
        Assert.Equal(["HTTPS"], SchemesOfProbes(Manifests.Base));
        Assert.Equal("https", Manifests.Base.Template.Metadata.Annotations["prometheus.io/scheme"]);
    }

    [ProgramFact("kustomize")]
    public async Task Open_overlay_should_need_no_secret_and_give_the_cli_the_token_of_its_node()
    {
        var overlay = _folder.Overlay("ours", $"resources: [../../base, ../../backup]\ncomponents: [{ManifestFolder.Open}]\n");

        var made = await _folder.BuildAsync(overlay);

        var settings = made.SettingsOf();
        Assert.True(settings.Security is { Remote: null, Http: null });
        Assert.Equal(["HTTP"], SchemesOfProbes(made));
        Assert.DoesNotContain("prometheus.io/scheme", made.Template.Metadata.Annotations.Keys);
        Assert.DoesNotMatch("(?i)tls|https|patch", KubernetesYaml.SerializeAll([made.Set, made.All.OfType<V1CronJob>().Single()]));
        var secrets = made.Container.Env.Select(variable => variable.ValueFrom?.SecretKeyRef).OfType<V1SecretKeySelector>();
        Assert.All(secrets, secret => Assert.True(secret.Optional));
        Assert.Equal($"{settings.DataDirectory}/admin-token", made.EnvironmentOf()["AKKAKV_ADMIN_TOKEN_FILE"]);
    }

    [ProgramTheory("kustomize")]
    [InlineData("../../components/redis", true)]
    [InlineData($"{ManifestFolder.Open}, ../../components/redis", false)]
    public async Task Redis_component_should_open_the_port_only_to_clients(string components, bool usesTls)
    {
        var made = await _folder.BuildAsync(_folder.Overlay("ours", $"resources: [../../base]\ncomponents: [{components}]\n"));

        var settings = made.SettingsOf();

        Assert.Null(Manifests.Base.SettingsOf().Redis);
        var port = made.Container.Ports.Single(port => port.Name == "redis").ContainerPort;
        Assert.Equal(("*", port), (settings.Redis!.Host, settings.Redis.Port));
        Assert.Equal(usesTls, settings.Security.OpenDoors.Count == 0);
        var service = made.All.OfType<V1Service>().Single(service => service.Name() == "akkakv");
        Assert.Equal(port, service.Spec.Ports.Single(each => each.TargetPort.Value == "redis").Port);
        var rule = Assert.Single(
            made.All.OfType<V1NetworkPolicy>().Single().Spec.Ingress, rule => rule.Ports.Any(each => each.Port.Value == "redis"));
        Assert.Contains(rule.FromProperty, peer => peer.PodSelector.MatchLabels.ContainsKey("akkakv-client"));
    }

    [ProgramFact("kustomize")]
    public async Task Jobs_should_be_clients_of_the_nodes_and_never_count_as_nodes()
    {
        var made = await _folder.BuildAsync("overlays/secure");
        var backups = made.All.OfType<V1CronJob>().Single();
        var policy = made.All.OfType<V1NetworkPolicy>().Single().Spec;
        var nodeSelectors = made.All.OfType<V1Service>().Select(service => service.Spec.Selector)
            .Append(made.Set.Spec.Selector.MatchLabels)
            .Append(made.All.OfType<V1PodDisruptionBudget>().Single().Spec.Selector.MatchLabels);

        Assert.Equal("Forbid", backups.Spec.ConcurrencyPolicy);
        foreach (var pod in new[] { backups.Spec.JobTemplate.Spec.Template, made.All.OfType<V1Job>().Single().Spec.Template })
        {
            Assert.DoesNotContain(nodeSelectors, Selects);
            var ports = policy.Ingress.Where(rule => rule.FromProperty.Any(peer => Selects(peer.PodSelector?.MatchLabels)))
                .SelectMany(rule => rule.Ports).Select(allowed => allowed.Port.Value);
            Assert.Equal(["http", "lanes", "metrics"], ports);
            Assert.Equal("ca.crt", Assert.Single(pod.Spec.Volumes.Single(volume => volume.Secret.SecretName == "akkakv-tls").Secret.Items).Key);

            bool Selects(IDictionary<string, string>? selector) => selector?.All(pod.Metadata.Labels.Contains) ?? true;
        }
    }

    [ProgramFact("kustomize")]
    public async Task Zones_should_have_separate_stateful_sets_in_one_cluster()
    {
        var zones = await Task.WhenAll(Zones.Select(zone => _folder.BuildAsync(_folder.Copy("overlays/racks", zone, "zone-a", zone))));
        var nodes = zones.Select(zone => zone.SettingsOf()).ToList();

        Assert.Equal(3, zones.Select(zone => zone.Set.Metadata.Name).Distinct().Count());
        Assert.Equal(3, nodes.Select(node => node.Name).Distinct().Count());
        Assert.Equal(Zones, nodes.Select(node => node.Rack));
        Assert.Equal(Zones, zones.Select(zone => zone.Template.Spec.NodeSelector["topology.kubernetes.io/zone"]));
        Assert.All(nodes, node => Assert.StartsWith($"{node.Name}.akkakv-nodes.", node.PublicHost, StringComparison.Ordinal));
        Assert.All(nodes, node => Assert.Equal(nodes[0].Cluster.SeedNodes.AsEnumerable(), node.Cluster.SeedNodes));
        Assert.Equal(nodes.Select(node => $"{node.PublicHost}:{node.RemotePort}"), nodes[0].Cluster.SeedNodes.Take(3));
        Assert.All(nodes, node => Assert.Equal(3, node.Cluster.Expect));
        var sets = zones.Select(zone => zone.Set.Name()).ToList();
        Assert.Equal(string.Join(',', sets), zones[0].EnvironmentOf()["AKKAKV__AUTOSCALE__KUBERNETES__STATEFUL_SET"]);
        Assert.All(zones[0].All.OfType<V1Role>().Single().Rules, rule => Assert.Empty(sets.Except(rule.ResourceNames)));
        // No StatefulSet selects another one's pods.
        foreach (var zone in zones)
        {
            var selector = zone.Set.Spec.Selector.MatchLabels;
            var selected = zones.Where(other => selector.All(label => other.Template.Metadata.Labels.Contains(label)));
            Assert.Equal([zone], selected);
        }

        // The shared objects are identical, so it does not matter which zone is applied last.
        Assert.All(zones, zone => Assert.Equal(Others(zones[0]), Others(zone)));

        static IEnumerable<string> Others(Manifests zone) => zone.All.Where(one => one is not V1StatefulSet).Select(one => KubernetesYaml.Serialize(one));
    }

    [ProgramFact("kustomize")]
    public async Task Overlay_of_the_manual_should_combine_components_in_another_namespace()
    {
        var manual = Example().Match(Files.Text("docker/kubernetes/README.md")).Groups[1].Value;
        Assert.Contains("components/users", manual, StringComparison.Ordinal);

        var made = await _folder.BuildAsync(_folder.Overlay("ours", $"{manual}namespace: elsewhere\n"));

        var settings = made.SettingsOf();
        Assert.NotNull(settings.Security.Remote);
        Assert.Equal("akkakv-0.akkakv-nodes.elsewhere.svc.cluster.local", settings.PublicHost);
        Assert.Contains($"{settings.PublicHost}:{settings.RemotePort}", settings.Cluster.SeedNodes);
        Assert.Equal("elsewhere", made.All.OfType<V1RoleBinding>().Single().Subjects.Single().NamespaceProperty);
        Assert.NotEqual(Manifests.Base.Container.Image, made.Container.Image);
        var (backups, users) = (made.All.OfType<V1CronJob>().Single(), made.All.OfType<V1Job>().Single());
        Assert.Equal(("elsewhere", "elsewhere"), (backups.Namespace(), users.Namespace()));
        Assert.Equal(made.Container.Image, backups.Spec.JobTemplate.Spec.Template.Spec.Containers.Single().Image);
        Assert.Equal(made.Container.Image, users.Spec.Template.Spec.Containers.Single().Image);
    }

    private static Comparer<Type> ByName { get; } = Comparer<Type>.Create((one, other) => string.CompareOrdinal(one.Name, other.Name));

    private static IEnumerable<string> SchemesOfProbes(Manifests made) =>
        new[] { made.Container.StartupProbe, made.Container.LivenessProbe, made.Container.ReadinessProbe }
            .Select(probe => probe.HttpGet.Scheme).Distinct();

    /// <summary>The example kustomization in the docs, without its header.</summary>
    [GeneratedRegex(@"kind: Kustomization\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex Example();
}
