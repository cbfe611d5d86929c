using k8s;
using k8s.Models;
using OrleansKv.Hosting.Options;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Silo.Tests.Deployment;

/// <summary>
/// The manifests in deploy/kubernetes: valid for the types of the Kubernetes API, and consistent with the cluster file.
/// </summary>
public sealed class KubernetesTests
{
    private static readonly string Folder = Path.Combine(Repository.Root, "deploy", "kubernetes");

    private static readonly List<object> All = [.. Directory.GetFiles(Folder, "*.yaml")
        .Where(file => Path.GetFileName(file) != "kustomization.yaml")
        .SelectMany(file => KubernetesYaml.LoadAllFromString(File.ReadAllText(file), strict: true))];

    private static readonly V1StatefulSet Nodes = All.OfType<V1StatefulSet>().Single();

    [Fact]
    public void The_cluster_file_names_the_pods()
    {
        var file = ClusterSettings.Read(Path.Combine(Folder, "cluster.json"));
        var pods = Enumerable.Range(0, Nodes.Spec.Replicas!.Value)
            .Select(i => $"{Nodes.Name()}-{i}.{Nodes.Spec.ServiceName}:3000");
        Assert.Equal(pods, file.Nodes.OrderBy(node => node.Key).Select(node => node.Value.Http));
        Assert.Contains(file.Hosts!, host => host == Service(isHeadless: false).Name());
    }

    /// <summary>Kubernetes does not update a file that is mounted by subPath.</summary>
    [Fact]
    public void Running_pods_see_a_changed_cluster_file()
    {
        var node = Nodes.Spec.Template.Spec.Containers.Single();
        string Variable(string name) => node.Env.Single(variable => variable.Name == name).Value;
        V1VolumeMount Mount(string name) => node.VolumeMounts.Single(mount => mount.Name == name);
        Assert.Null(Mount("config").SubPath);
        Assert.Equal($"{Mount("config").MountPath}/cluster.json", Variable("ORLEANSKV_CONFIG"));
        Assert.Equal(Mount("certs").MountPath, Variable("ORLEANSKV_TLS__FOLDER"));
    }

    [Fact]
    public void Nodes_reach_each_other_before_they_are_ready()
    {
        var service = Service(isHeadless: true);
        Assert.Equal(Nodes.Spec.ServiceName, service.Name());
        Assert.True(service.Spec.PublishNotReadyAddresses);
        Assert.Equal(
            [3000, 3100, 3200, 3300], Nodes.Spec.Template.Spec.Containers.Single().Ports.Select(p => p.ContainerPort));
    }

    /// <summary>
    /// Pods start together, because a node is ready only with a majority. Then no rolling update of Kubernetes is safe:
    /// it takes a pod while another one is down. update.sh has tests of its own.
    /// </summary>
    [Fact]
    public void All_pods_start_together_and_an_update_restarts_none()
    {
        Assert.Equal("Parallel", Nodes.Spec.PodManagementPolicy);
        Assert.Equal("OnDelete", Nodes.Spec.UpdateStrategy?.Type);
        Assert.Null(Nodes.Spec.UpdateStrategy!.RollingUpdate); // the API refuses both
    }

    [Fact]
    public void Everything_selects_the_pods()
    {
        var labels = Nodes.Spec.Template.Metadata.Labels;
        var selectors = All.OfType<V1Service>().Select(service => service.Spec.Selector)
            .Append(All.OfType<V1PodDisruptionBudget>().Single().Spec.Selector.MatchLabels)
            .Append(Nodes.Spec.Selector.MatchLabels)
            .Append(Nodes.Spec.Template.Spec.Affinity.PodAntiAffinity
                .RequiredDuringSchedulingIgnoredDuringExecution.Single().LabelSelector.MatchLabels);
        Assert.All(selectors, selector => Assert.Equal(labels, selector));
    }

    private static V1Service Service(bool isHeadless) =>
        All.OfType<V1Service>().Single(service => service.Spec.ClusterIP == "None" == isHeadless);
}
